openapi: 3.0.3
info:
  title: clog
  version: "1"
  description: A replicated commit log over HTTP. docs/http.md tells more.
  license: {name: Apache-2.0}
servers:
  - {url: "http://127.0.0.1:8080", description: A member without --tls serves its own machine alone.}
  - url: "https://{member}"
    description: A member with --tls, or a proxy.
    variables: {member: {default: "log.example.com", description: "HOST or HOST:PORT"}}
# A client certificate, or without --tls the local user, does as well as a token.
security: [{token: []}, {}]
paths:
  /:
    get:
      summary: A record, as the book's service has it; the body says which.
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
      responses:
        "200": {description: The record., content: {application/json: {schema: {$ref: "#/components/schemas/BookRecord"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Appends a record, as the book's service does.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/BookRecord"}}}}
      responses:
        "200": {description: It is on disk at a quorum., content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
        default: {$ref: "#/components/responses/Error"}
  /ui:
    get:
      summary: The dashboard, for browsers.
      security: []
      responses:
        "200": {description: A page that asks for the rest., content: {text/html: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/records:
    get: &range
      summary: Records one after the other, from an offset to the log's end as it is now.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
        - {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200":
          description: A line of JSON for each record, or all their bytes joined.
          headers:
            Clog-First-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Cluster: {schema: {$ref: "#/components/schemas/Number"}, description: 'With ?cluster=N another cluster answers any request with 410.'}
            Clog-Next-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content:
            application/x-ndjson: {schema: {$ref: "#/components/schemas/Record"}}
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Error"}
    post: &append
      summary: Appends one record, or many as one batch.
      parameters:
        - {name: Clog-Expected-Offset, in: header, schema: {$ref: "#/components/schemas/Number"}}
        - {name: Clog-Key, in: header, schema: {$ref: "#/components/schemas/ClogKey"}}
        - {name: Clog-Headers, in: header, schema: {$ref: "#/components/schemas/ClogHeaders"}}
        - {name: Clog-Producer-Time, in: header, schema: {$ref: "#/components/schemas/ClogProducerTime"}}
        - {name: Clog-Null, in: header, schema: {$ref: "#/components/schemas/ClogNull"}}
        - {name: Clog-Newline, in: header, schema: {$ref: "#/components/schemas/ClogNewline"}}
      requestBody:
        required: true
        content:
          application/octet-stream: {schema: {type: string, format: binary, maxLength: 1044480}}
          application/x-ndjson: {schema: {$ref: "#/components/schemas/Value"}}
          application/json: {schema: {type: array, maxItems: 65536, items: {$ref: "#/components/schemas/Value"}}}
      responses:
        "201":
          description: They are on disk at a quorum, at this offset and up.
          headers:
            Location: {schema: {type: string}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Appended"}}}
        default: {$ref: "#/components/responses/Error"}
    delete: &trim
      summary: Trims the log, which then begins at the offset.
      parameters:
        - {name: below, in: query, required: true, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: The records below it are gone., content: {application/json: {schema: {$ref: "#/components/schemas/Trimmed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/records/{offset}:
    get: &record
      summary: A record, which never changes.
      parameters:
        - {name: offset, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "200":
          description: Its bytes, or JSON when that is accepted.
          headers:
            ETag: {schema: {type: string}}
            Last-Modified: {schema: {type: string}, required: false, description: Of a named log only with id.}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Term: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Key: {schema: {$ref: "#/components/schemas/ClogKey"}, required: false}
            Clog-Headers: {schema: {$ref: "#/components/schemas/ClogHeaders"}, required: false}
            Clog-Producer-Time: {schema: {$ref: "#/components/schemas/ClogProducerTime"}, required: false}
            Clog-Null: {schema: {$ref: "#/components/schemas/ClogNull"}, required: false}
            Clog-Newline: {schema: {$ref: "#/components/schemas/ClogNewline"}, required: false}
            Clog-Omitted: {schema: {type: string, enum: [key, headers, "key, headers"]}, required: false, description: These are too large for headers; ask for JSON.}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "304": {description: It is the one that the client has.}
        default: {$ref: "#/components/responses/Error"}
  /v1/tail:
    get: &tail
      summary: What is appended, as it comes; by a WebSocket where that is asked for.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
        - {name: Last-Event-ID, in: header, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: An event for each record., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/event-stream: {schema: {$ref: "#/components/schemas/Record"}}}}
        "101": {description: A WebSocket with a text for each record., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/members:
    get:
      summary: The members of the cluster.
      responses:
        "200": {description: The members., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Members"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/status:
    get:
      summary: This member, and the default log as it knows it.
      responses:
        "200": {description: The status., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/retention:
    get: &retention
      summary: What is kept at most.
      responses:
        "200": {description: The bounds; 0 for none., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
        default: {$ref: "#/components/responses/Error"}
    put: &retain
      summary: Sets what is kept at most, of both kinds.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
      responses:
        "200": {description: They are in force., content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs:
    get:
      summary: The logs on which the client has some right, sorted by name.
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 255}}
        - {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: The logs., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Logs"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}:
    parameters: [{$ref: "#/components/parameters/Log"}]
    get:
      summary: A log's id, offsets, size and retention.
      parameters: [{$ref: "#/components/parameters/LogId"}]
      responses:
        "200": {description: The log., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Creates a log.
      responses:
        "201": {description: Its name and id., content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a log that is trimmed to its end.
      parameters: [{$ref: "#/components/parameters/LogId"}]
      responses:
        "200": {description: It is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/records:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get: *range
    post: *append
    delete: *trim
  /v1/logs/{log}/records/{offset}:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get: *record
  /v1/logs/{log}/tail:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get: *tail
  /v1/logs/{log}/retention:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get: *retention
    put: *retain
  /v1/logs/{log}/whole_parts:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether trims stop at the beginning of a part.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether trims stop at the beginning of a part.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: It is set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: The log's named readers.
      responses:
        "200": {description: Sorted by name., content: {application/json: {schema: {$ref: "#/components/schemas/Readers"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: A reader's place and lag.
      responses:
        "200": {description: The reader., content: {application/json: {schema: {$ref: "#/components/schemas/Reader"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Creates a reader, by default at the first kept record.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
      responses:
        "201": {description: It is created., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a reader.
      responses:
        "200": {description: It is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/offset:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The first offset that the reader has not handled.
      responses:
        "200": {description: The offset., content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Moves a reader to the place in the body or in the query.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
      responses:
        "200": {description: It is moved., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/keep:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Whether retention spares what the reader has not handled.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether retention spares what the reader has not handled.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: It is set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/next:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Acknowledges the previous answer, and waits for the next records.
      parameters:
        - {$ref: "#/components/parameters/Ack"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, default: 1}}
        - {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 20}, description: Seconds to wait for the reader and for a record.}
        - {name: lease, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 5}, description: Seconds to keep the reader after the answer.}
      responses:
        "200":
          description: A line of JSON for each record, or all their bytes joined.
          headers:
            Clog-Receipt: {schema: {type: string}}
            Clog-Trimmed: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-First-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Next-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
          content:
            application/x-ndjson: {schema: {$ref: "#/components/schemas/Record"}}
            application/octet-stream: {schema: {type: string, format: binary}}
        "204":
          description: No record came in time.
          headers:
            Clog-Receipt: {schema: {type: string}}
            Clog-Trimmed: {schema: {$ref: "#/components/schemas/Number"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/release:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Acknowledges the previous answer, and frees the reader.
      parameters:
        - {$ref: "#/components/parameters/Ack"}
      responses:
        "200": {description: The reader's place., content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/skipped:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: How many records trims and retention took before the reader had handled them.
      responses:
        "200": {description: The count., content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/delivery:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: How the reader's records are handed out.
      responses:
        "200": {description: The settings., content: {application/json: {schema: {$ref: "#/components/schemas/Delivery"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Replaces the settings. What is left out gets its default.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Delivery"}}
          text/plain: {schema: {type: string, example: in_flight=16 timeout=5m}}
      responses:
        "200": {description: They are set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/holders:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Who has which record, or the whole reader.
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Holders"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/take:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Takes one record, which no other worker has meanwhile.
      parameters:
        - {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 20}, description: Seconds to wait for a record.}
        - {$ref: "#/components/parameters/Lease"}
      responses:
        "200":
          description: The record.
          headers:
            Clog-Receipt: {schema: {type: string}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Attempt: {schema: {type: integer, minimum: 1}}
            Clog-Key: {schema: {$ref: "#/components/schemas/ClogKey"}, required: false}
            Clog-Headers: {schema: {$ref: "#/components/schemas/ClogHeaders"}, required: false}
            Clog-Producer-Time: {schema: {$ref: "#/components/schemas/ClogProducerTime"}, required: false}
            Clog-Null: {schema: {$ref: "#/components/schemas/ClogNull"}, required: false}
            Clog-Newline: {schema: {$ref: "#/components/schemas/ClogNewline"}, required: false}
            Clog-Omitted: {schema: {type: string, enum: [key, headers, "key, headers"]}, required: false, description: These are too large for headers; ask for JSON.}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "204": {description: No record was free in time.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/ok:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Acknowledges a taken record.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      responses:
        "204": {description: A majority has the acknowledgement.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/working:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Starts a new lease, and restarts the reader's timeout.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
        - {$ref: "#/components/parameters/Lease"}
      responses:
        "204": {description: The record is still this worker's.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/fail:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Hands a taken record back, as a failed attempt.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      responses:
        "204": {description: It is handed back.}
        default: {$ref: "#/components/responses/Error"}
  /v1/acl:
    get:
      summary: The access list.
      responses:
        "200": {description: Its text., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets the access list; the body is its text, whatever the Content-Type.
      parameters:
        - {name: force, in: query, schema: {type: boolean, enum: [true]}, description: Also where who asks may not admin any more.}
      requestBody: {required: true, content: {text/plain: {schema: {type: string, minLength: 1, maxLength: 32768}}}}
      responses:
        "200": {description: It is in force at a majority., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Takes the access list away.
      parameters:
        - {name: force, in: query, schema: {type: boolean, enum: [true]}, description: Also where who asks may not admin any more.}
      responses:
        "200": {description: There is none., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/tokens:
    get:
      summary: The tokens, without their texts.
      responses:
        "200": {description: All of them., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Tokens"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Makes a token. Its text is told here, and never again.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}}
      responses:
        "201": {description: It is in force at a majority., content: {application/json: {schema: {$ref: "#/components/schemas/Token"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/tokens/{name}:
    delete:
      summary: Takes a token away.
      parameters:
        - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/TokenName"}}
      responses:
        "200": {description: It is known no more., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      summary: Metrics for Prometheus.
      responses:
        "200": {description: Its text format., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get:
      summary: Whether the process lives.
      security: []
      responses:
        "200": {description: It does., content: {text/plain: {schema: {type: string}}}}
  /readyz:
    get:
      summary: Whether appends may be sent here.
      security: []
      responses:
        "200": {description: They may., content: {text/plain: {schema: {type: string}}}}
        "503": {description: They may not; the text tells why., content: {text/plain: {schema: {type: string}}}}
components:
  parameters:
    Log: {name: log, in: path, required: true, schema: {type: string, maxLength: 255, pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]*(@[1-9][0-9]{0,4})?$"}}
    LogId: {name: id, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The answer is 410 unless the log has this id.}
    Reader: {name: reader, in: path, required: true, schema: {type: string, maxLength: 255, pattern: "^(?![.])([A-Za-z0-9._-]|%[0-9A-F]{2})+$"}}
    Since: {name: since, in: query, schema: {type: string, maxLength: 64}, description: "Instead of from: an age such as 1h, ISO 8601, or seconds since 1970."}
    Ack: {name: ack, in: query, schema: {type: string}, description: The Clog-Receipt of the last answer that was handled.}
    Receipt: {name: receipt, in: query, required: true, schema: {type: string}, description: The Clog-Receipt of the take.}
    Lease: {name: lease, in: query, schema: {type: integer, minimum: 0, maximum: 600}, description: "Seconds to keep the record; by default the reader's timeout, or else 60."}
  headers:
    Unconfirmed:
      required: false
      schema: {type: string, enum: ["true"]}
      description: No leader has confirmed this answer, so it may lack what other members have acknowledged. See docs/consistency.md.
  securitySchemes:
    token: {type: http, scheme: bearer, description: "A token of clog's, or a JSON Web Token."}
  responses:
    Error: {description: It did not go well., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}}
  schemas:
    Number: {type: integer, format: int64, minimum: 0, maximum: 9223372036854775807}
    Base64: {type: string, format: byte}
    Bytes: {type: string, format: byte, nullable: true, description: Null differs from empty.}
    Headers:
      type: array
      maxItems: 64
      description: A record's headers, in order. Names may repeat. Each has name, or name_base64 if the name is not UTF-8 or has a NUL.
      items:
        type: object
        required: [value]
        additionalProperties: false
        properties: {name: {type: string}, name_base64: {$ref: "#/components/schemas/Base64"}, value: {$ref: "#/components/schemas/Bytes"}}
    ProducerTime: {type: string, format: date-time}
    ClogKey: {type: string, description: "With application/octet-stream: the record's key, percent-encoded."}
    ClogHeaders: {type: string, description: "With application/octet-stream: NAME=VALUE, separated by commas and percent-encoded. %null is a null value."}
    ClogProducerTime: {type: string, format: date-time, description: "With application/octet-stream: the producer's time."}
    ClogNull: {type: string, enum: ["true", "false"], description: "With application/octet-stream: the value is null, and the body is empty."}
    ClogNewline: {type: string, enum: ["true", "false"], description: "With application/octet-stream: joined views show a newline after the value."}
    Offset: {type: object, required: [offset], properties: {offset: {$ref: "#/components/schemas/Number"}}, additionalProperties: false}
    BookRecord:
      type: object
      required: [record]
      additionalProperties: false
      properties:
        record:
          type: object
          required: [value]
          additionalProperties: false
          properties:
            value: {$ref: "#/components/schemas/Bytes"}
            offset: {$ref: "#/components/schemas/Number"}
            key: {$ref: "#/components/schemas/Bytes"}
            headers: {$ref: "#/components/schemas/Headers"}
            producer_time: {$ref: "#/components/schemas/ProducerTime"}
            newline: {type: boolean}
    Value:
      oneOf:
        - $ref: "#/components/schemas/Base64"
        - type: object
          required: [value]
          additionalProperties: false
          properties:
            value: {$ref: "#/components/schemas/Bytes"}
            key: {$ref: "#/components/schemas/Bytes"}
            headers: {$ref: "#/components/schemas/Headers"}
            producer_time: {$ref: "#/components/schemas/ProducerTime"}
            newline: {type: boolean}
    Record:
      type: object
      required: [offset, value, time]
      additionalProperties: false
      properties:
        offset: {$ref: "#/components/schemas/Number"}
        value: {$ref: "#/components/schemas/Bytes"}
        time: {type: string, format: date-time}
        key: {$ref: "#/components/schemas/Bytes"}
        headers: {$ref: "#/components/schemas/Headers"}
        producer_time: {$ref: "#/components/schemas/ProducerTime"}
        newline: {type: boolean}
    Appended:
      type: object
      required: [offset, count]
      additionalProperties: false
      properties: {offset: {$ref: "#/components/schemas/Number"}, count: {$ref: "#/components/schemas/Number"}}
    Nothing: {type: object, additionalProperties: false}
    Trimmed: {type: object, required: [first_offset], properties: {first_offset: {$ref: "#/components/schemas/Number"}}, additionalProperties: false}
    Retention:
      type: object
      required: [bytes, seconds]
      additionalProperties: false
      properties: {bytes: {$ref: "#/components/schemas/Number"}, seconds: {$ref: "#/components/schemas/Number"}}
    Log:
      type: object
      description: Any right on the log shows it. The answer to its creation has only name and id.
      required: [name, id]
      additionalProperties: false
      properties:
        name: {type: string}
        id: {$ref: "#/components/schemas/Number"}
        first_offset: {$ref: "#/components/schemas/Number"}
        next_offset: {$ref: "#/components/schemas/Number"}
        bytes: {$ref: "#/components/schemas/Number"}
        retention: {$ref: "#/components/schemas/Retention"}
        readers:
          type: object
          description: Present if the log has readers, and the client may consume it or observe the cluster.
          required: [count, max_lag, slowest]
          additionalProperties: false
          properties:
            count: {type: integer, minimum: 1}
            max_lag: {$ref: "#/components/schemas/Number"}
            slowest: {type: string, description: The name of a reader with that lag.}
    Logs:
      type: object
      required: [count, logs]
      additionalProperties: false
      properties:
        count: {type: integer, minimum: 0, description: How many there are without the limit.}
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}}
    Reader:
      type: object
      required: [name, offset, lag, keep, skipped]
      additionalProperties: false
      properties:
        name: {type: string}
        offset: {$ref: "#/components/schemas/Number"}
        lag: {$ref: "#/components/schemas/Number"}
        keep: {type: boolean}
        skipped: {$ref: "#/components/schemas/Number"}
    Delivery:
      type: object
      additionalProperties: false
      properties:
        in_flight: {type: integer, minimum: 1, maximum: 1024, default: 1}
        timeout_ms: {type: integer, minimum: 0, default: 0, description: 0 is none.}
        attempts: {type: integer, minimum: 0, default: 0, description: 0 is no limit. Any other needs dead_letter.}
        dead_letter: {type: string, description: "A log's name; empty if there is none, or the caller has no right on it."}
    Holders:
      type: object
      required: [holders]
      additionalProperties: false
      properties:
        holders:
          type: array
          items:
            type: object
            required: [offset, attempt, member, worker, pid, since]
            additionalProperties: false
            properties:
              offset: {$ref: "#/components/schemas/Number"}
              attempt: {type: integer, minimum: 0, description: 0 for a holder of the whole reader.}
              member: {type: string}
              worker: {type: string}
              pid: {type: integer, minimum: 0, description: 0 if it is not known.}
              since: {type: string, format: date-time}
    Readers:
      type: object
      required: [readers]
      additionalProperties: false
      properties: {readers: {type: array, items: {$ref: "#/components/schemas/Reader"}}}
    TokenName: {type: string, pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,62}$"}
    Grants: {type: array, items: {type: string, enum: [produce, consume, observe, admin]}}
    NewToken:
      type: object
      required: [name, grants]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/TokenName"}
        grants: {$ref: "#/components/schemas/Grants"}
        seconds: {type: integer, minimum: 1, maximum: 3153600000, description: How long it is good; without it for ever.}
    Token:
      type: object
      required: [name, grants]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/TokenName"}
        grants: {$ref: "#/components/schemas/Grants"}
        created: {type: integer, format: int64, minimum: 0, description: Seconds since 1970.}
        until: {type: integer, format: int64, minimum: 0, description: When it ends; not there when it does not.}
        token: {type: string, description: Its text. Only where it is made.}
    Tokens:
      type: object
      required: [tokens]
      additionalProperties: false
      properties: {tokens: {type: array, items: {$ref: "#/components/schemas/Token"}}}
    Member:
      type: object
      required: [id, name, address, role, pinned, state, match, lag]
      additionalProperties: false
      properties:
        id: {$ref: "#/components/schemas/Number"}
        name: {type: string}
        address: {type: string}
        role: {type: string, enum: [voter, standby, spare]}
        pinned: {type: boolean}
        state: {type: string, enum: [leader, follower, candidate, unreachable]}
        match: {$ref: "#/components/schemas/Number"}
        lag: {$ref: "#/components/schemas/Number"}
    Members:
      type: object
      required: [members, leader, self]
      additionalProperties: false
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        leader: {type: string, nullable: true}
        self: {type: string, nullable: true}
    Status:
      type: object
      required: [version, health, health_text, name, id, role, state, leader, term, commit, first_offset, next_offset, bytes, started]
      additionalProperties: false
      properties:
        version: {type: string}
        health:
          type: string
          enum: [ok, voter_unreachable, voter_behind, no_leader, catching_up, stalled, damaged, full, clock_far, probation,
                 behind, duplicate, removed, certificate, failed]
        name: {type: string, nullable: true}
        id: {$ref: "#/components/schemas/Number"}
        role: {type: string, nullable: true}
        state: {type: string, nullable: true}
        leader: {type: string, nullable: true}
        term: {$ref: "#/components/schemas/Number"}
        commit: {$ref: "#/components/schemas/Number"}
        first_offset: {$ref: "#/components/schemas/Number"}
        next_offset: {$ref: "#/components/schemas/Number"}
        bytes: {$ref: "#/components/schemas/Number"}
        started: {type: string, format: date-time}
        health_text: {type: string, description: "What health means, as a sentence."}
    Error:
      type: object
      required: [error]
      additionalProperties: false
      properties:
        error:
          type: object
          required: [code, message, advice, unknown]
          additionalProperties: false
          properties:
            code: {type: string, description: The errno's name.}
            message: {type: string}
            advice: {type: string}
            unknown: {type: boolean, description: Whether what was asked for may yet happen.}
