openapi: 3.0.3
info:
  title: clog
  version: "1"
  description: A replicated commit log over HTTP. docs/reference/http.md tells more.
  license: {name: Apache-2.0}
servers:
  - {url: "http://127.0.0.1:8080", description: By default a member without --tls serves its own machine alone.}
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
        "201": &appended
          description: They are on disk at a quorum, at this offset and up.
          headers:
            Clog-Warning: {required: false, schema: {type: string}, description: A record may have been misread.}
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
  /v1/lines:
    post: &lines
      summary: Appends each line of the body, or each element of a JSON array, as a record. They are one batch.
      parameters:
        - {name: Content-Encoding, in: header, schema: {type: string, enum: [gzip, identity]}}
        - {name: Clog-Expected-Offset, in: header, schema: {$ref: "#/components/schemas/Number"}}
        - {name: Clog-Key, in: header, schema: {$ref: "#/components/schemas/ClogKey"}}
        - {name: Clog-Headers, in: header, schema: {$ref: "#/components/schemas/ClogHeaders"}}
        - {name: Clog-Producer-Time, in: header, schema: {$ref: "#/components/schemas/ClogProducerTime"}}
      requestBody:
        required: true
        content:
          text/plain: {schema: {type: string}}
          application/x-ndjson: {schema: {type: string}}
          application/octet-stream: {schema: {type: string, format: binary}}
          application/json: {schema: {}}
      responses:
        "201": *appended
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
  /v1/history:
    get:
      summary: This member's samples of the last five minutes, oldest first.
      parameters:
        - {name: log, in: query, description: Counts only this log's records., schema: {type: string}}
        - {name: topic, in: query, description: Counts only this topic's records., schema: {type: string}}
      responses:
        "200": {description: The samples., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/level:
    get:
      summary: The level of the formats that the cluster writes.
      responses:
        "200": {description: The level., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Raises the cluster's level, which ends the way back to older versions. It never lowers it.
      requestBody: {required: true, content: {application/json: {schema: {type: integer, minimum: 1}}}}
      responses:
        "200": {description: The cluster's level now., content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/compression:
    get:
      summary: Whether the cluster compresses its older records.
      responses:
        "200": {description: The codec., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Switches compression on or off. Switching it on raises the cluster's level to 4.
      description: Damage that no other member can repair costs a block of up to 256 KiB of compressed records.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
      responses:
        "200": {description: It is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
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
        "200": {description: They are in force., content: {application/json: {schema: {$ref: "#/components/schemas/Retained"}}}}
        default: {$ref: "#/components/responses/Error"}
    patch: &change_retention
      summary: Sets the bounds that are given, and keeps the other. 0 or null lifts one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {bytes: {type: integer, minimum: 0, nullable: true}, seconds: {type: integer, minimum: 0, nullable: true}, cap: {type: integer, minimum: 0, nullable: true}}
      responses:
        "200": {description: The bounds that are in force., content: {application/json: {schema: {$ref: "#/components/schemas/Retained"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics:
    get:
      summary: The topics on which the client has some right, by name. A plain log is a topic with one partition.
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 255}}
        - {$ref: "#/components/parameters/FirstRow"}
        - {$ref: "#/components/parameters/Rows"}
      responses:
        "200": {description: What was asked for., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/groups:
    get:
      summary: The groups of all topics that the client may read or administer.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: What was asked for., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    get:
      summary: A topic, with its logs and groups.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: What was asked for., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Topic"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Creates a topic, or adds partitions to it.
      parameters:
        - {name: partitions, in: query, schema: {type: integer, minimum: 1, maximum: 10000}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes all logs of a topic. Without force they must be empty.
      parameters: [{$ref: "#/components/parameters/Force"}]
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/records:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    delete:
      summary: Drops all records of a topic. It needs force.
      parameters: [{$ref: "#/components/parameters/Force"}]
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/retention:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Replaces the retention of each partition.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
    patch:
      summary: Changes the limits that it names in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: object, properties: {bytes: {type: integer, minimum: 0, nullable: true}, seconds: {type: integer, minimum: 0, nullable: true}, cap: {type: integer, minimum: 0, nullable: true}}}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/whole_parts:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets whole_parts in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/compact:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets compact in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/expire_keys:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets expire_keys in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/append_time:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets append_time in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    get:
      summary: The groups of a topic.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: What was asked for., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: A group, with its members and offsets.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: What was asked for., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a group's readers. 409 while it runs.
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/offset:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Moves a group in each partition. 409 while it runs.
      parameters: [{$ref: "#/components/parameters/Since"}]
      requestBody: {required: false, content: {text/plain: {schema: {type: string, enum: [first, end]}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/keep:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Sets keep for a group's readers.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/paused:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Pauses or resumes a group's readers. A pause is 409 while it runs.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: All partitions are as requested., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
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
  /v1/logs/{log}/lines:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    post: *lines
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
    patch: *change_retention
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
  /v1/logs/{log}/compact:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether the log keeps each key's current value.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether the log keeps each key's current value.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: It is set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/expire_keys:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether the retention and trims of a compacted log drop current values, too.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether the retention and trims of a compacted log drop current values, too.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: It is set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/append_time:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether Kafka's clients see and search the time of the append, and not the producer's.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether Kafka's clients see and search the time of the append, and not the producer's.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: It is set., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/compaction:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    post:
      summary: Compacts the log now, and waits for the pass.
      parameters:
        - {name: below, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The pass stops at this offset at the latest.}
        - {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 20}, description: Seconds to wait for the pass.}
      responses:
        "200": {description: The pass is over., content: {application/json: {schema: {$ref: "#/components/schemas/Pass"}}}}
        "202": {description: The pass goes on. Ask again with its cut as below., content: {application/json: {schema: {$ref: "#/components/schemas/Pass"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/locks:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Lists the locks on the log's keys, with their holders and waiters.
      responses:
        "200": {description: "Sorted by key, holders before waiters.", content: {application/json: {schema: {$ref: "#/components/schemas/Locks"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/keys:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: A page of the keys of a compacted log, in the order of their bytes.
      parameters:
        - {name: prefix, in: query, schema: {type: string}}
        - {name: after, in: query, schema: {type: string}, description: The page begins after this key.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}, description: "A page has at most 1,000 keys."}
        - {$ref: "#/components/parameters/Stale"}
      responses:
        "200": {description: The page., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Keys"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/keys/{key}:
    parameters:
      - {$ref: "#/components/parameters/Log"}
      - {$ref: "#/components/parameters/LogId"}
      - {name: key, in: path, required: true, schema: {type: string}, description: "Any bytes. The empty key, . and .. need /keys/?name=KEY, which takes the same requests."}
      - {name: If-Match, in: header, schema: {type: string, maxLength: 255}}
      - {name: If-None-Match, in: header, schema: {type: string, maxLength: 255}}
    get:
      summary: A key's current value.
      parameters: [{$ref: "#/components/parameters/Stale"}]
      responses:
        "200":
          description: Its bytes, with the attributes of its record as headers; or JSON when that is accepted.
          headers:
            ETag: {schema: {type: string}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}, description: The version.}
            Clog-Time: {schema: {type: string, format: date-time}, description: When the value was set.}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "304": {description: The client has this version.}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets a key to the body. Without a condition it works on any log.
      parameters:
        - {name: Clog-Headers, in: header, schema: {$ref: "#/components/schemas/ClogHeaders"}}
        - {name: Clog-Producer-Time, in: header, schema: {$ref: "#/components/schemas/ClogProducerTime"}}
      requestBody: {required: true, content: {"*/*": {schema: {type: string, format: binary}}}}
      responses:
        "200": {description: The value is on disk at a quorum., headers: {ETag: {schema: {type: string}}}, content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        "201": {description: "The same, and a condition has shown that the key is new.", headers: {ETag: {schema: {type: string}}}, content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a key by a tombstone, whether it exists or not.
      responses:
        "200": {description: The version is the tombstone's offset., content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Renames a key, in one step.
      parameters:
        - {name: to, in: query, required: true, schema: {type: string}, description: The new name.}
        - {name: replace, in: query, schema: {type: boolean, enum: [false]}, description: The answer is 409 if a key has the new name.}
      responses:
        "200": {description: The version is that of the new key., content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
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
  /v1/logs/{log}/readers/{reader}/paused:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Whether the reader is paused.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Pauses the reader, so that no consumer gets new records, or resumes it.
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
      summary: With ack, acknowledges the previous answer and frees the reader. With receipt, hands a taken record back without counting an attempt.
      parameters:
        - {$ref: "#/components/parameters/Ack"}
        - {name: receipt, in: query, schema: {type: string}, description: The Clog-Receipt of a take.}
      requestBody:
        description: Only with receipt. It puts the record off.
        content:
          application/json:
            schema:
              type: object
              required: [pause_ms]
              additionalProperties: false
              properties:
                pause_ms: {type: integer, minimum: 0, maximum: 9223372036854, description: Before the record comes again.}
                reason: {type: string, description: "It needs a pause above 0, and is cut to one line of 200 bytes."}
      responses:
        "204": {description: The taken record is handed back.}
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
      requestBody: &delivery
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Delivery"}}
          text/plain: {schema: {type: string, example: in_flight=16 timeout=5m retry=10s..1h}}
      responses: &delivered
        "200":
          description: They are set.
          content:
            application/json:
              schema: {type: object, additionalProperties: false, properties: {lifted: {$ref: "#/components/schemas/Lifted"}}}
        default: {$ref: "#/components/responses/Error"}
    patch:
      summary: Sets the settings that are given, and keeps the others. 0 or null lifts one.
      requestBody: *delivery
      responses: *delivered
  /v1/logs/{log}/readers/{reader}/holders:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Who has which record, or the whole reader.
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Holders"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/redrive:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Appends the reader's dead letters to its log again, each once. Safe to repeat.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                first: {type: integer, minimum: 0, default: 0, description: An offset in the dead-letter log.}
                last: {type: integer, minimum: 0, description: Likewise. By default the last record that exists now.}
                dead_letter: {type: string, description: "The log that has the letters; by default the one in the reader's delivery."}
                unlabelled: {type: boolean, default: false, description: Also send the records that lack the headers clog.log and clog.reader.}
      responses:
        "200":
          description: How many letters were sent, and why others were left.
          content:
            application/json:
              schema:
                type: object
                required: [sent, foreign, unlabelled, damaged, outdated]
                additionalProperties: false
                properties:
                  sent: {$ref: "#/components/schemas/Number"}
                  foreign: {$ref: "#/components/schemas/Number"}
                  unlabelled: {$ref: "#/components/schemas/Number"}
                  outdated: {$ref: "#/components/schemas/Number"}
                  damaged: {$ref: "#/components/schemas/Number"}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/failing:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The records that have failed and are not done.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The lowest offset to list.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}, description: "The most rows; an answer never has more than 4,096."}
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Failing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/waiting:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The records that have failed, were put off or have a due time, and are not done.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The lowest offset to list.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}, description: "The most rows; an answer never has more than 4,096."}
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Waiting"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/wake:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Ends the wait of the record at an offset, or of all records whose last attempt has failed.
      requestBody:
        required: true
        content: {application/json: {schema: {oneOf: [{$ref: "#/components/schemas/Number"}, {type: string, enum: [all]}]}}}
      responses:
        "200": {description: They are due., content: {application/json: {schema: {$ref: "#/components/schemas/Woken"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/skip:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Makes the record at an offset done, also while a worker has it.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
      responses:
        "200": {description: It is done., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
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
  /v1/logs/{log}/readers/{reader}/retry:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Hands a taken record back, as a failed attempt.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: {type: string, description: It is cut to one line of 200 bytes.}
                pause_ms: {type: integer, minimum: 0, maximum: 9223372036854, description: "Before the record comes again; by default the reader's own pause."}
      responses:
        "204": {description: A majority has the failed attempt.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/fail:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Hands a taken record back as a failed attempt, which with final is the last one.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: {type: string, description: It is cut to one line of 200 bytes.}
                final: {type: boolean, default: false, description: "The record goes to the dead-letter log now, if the reader has one."}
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
    Topic: {name: topic, in: path, required: true, schema: {type: string, maxLength: 255}}
    FirstRow: {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: "The index of the first of the answer's topics, logs, groups or offsets."}
    Rows: {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}, description: How many of these it has at most.}
    Force: {name: force, in: query, schema: {type: boolean, enum: [true]}, description: Drops the topic's records.}
    Stale: {name: stale, in: query, schema: {type: boolean, enum: [true]}, description: "The member answers from its own state, without asking the leader."}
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
      description: No leader has confirmed this answer, so it may lack what other members have acknowledged. See docs/reference/consistency.md.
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
          description: Every line that a range or `clog read --json` prints is valid here. Give bytes in base64 or as text, not both.
          anyOf: [{required: [value]}, {required: [text, offset]}]
          additionalProperties: false
          properties:
            value: {$ref: "#/components/schemas/Bytes"}
            text: {type: string, description: Instead of value.}
            key: {$ref: "#/components/schemas/Bytes"}
            key_text: {type: string, description: Instead of key.}
            headers:
              type: array
              nullable: true
              maxItems: 64
              items:
                type: object
                description: A header without value and text has a null value.
                oneOf: [{required: [name]}, {required: [name_base64]}]
                additionalProperties: false
                properties:
                  name: {type: string}
                  name_base64: {$ref: "#/components/schemas/Base64"}
                  value: {$ref: "#/components/schemas/Bytes"}
                  text: {type: string, description: Instead of value.}
            producer_time: {$ref: "#/components/schemas/ProducerTime"}
            newline: {type: boolean}
            offset: {type: integer, format: int64, description: Ignored. Clog-Expected-Offset makes an append conditional.}
            time: {type: string, description: Ignored. The record gets a new append time.}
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
    Changed:
      type: object
      required: [partitions, changed]
      additionalProperties: false
      properties:
        partitions: {$ref: "#/components/schemas/Number"}
        changed: {$ref: "#/components/schemas/Number"}
    Topics:
      type: object
      required: [count, topics]
      additionalProperties: false
      properties:
        count: {$ref: "#/components/schemas/Number"}
        topics: {type: array, items: {$ref: "#/components/schemas/Topic"}}
    Topic:
      type: object
      description: The sum of its partitions, with what compaction has kept. The retention has their highest limits. A list leaves out logs and groups.
      required: [name, partitions, records, appended, bytes, retention, mixed_retention]
      additionalProperties: false
      properties:
        name: {type: string}
        partitions: {$ref: "#/components/schemas/Number"}
        records: {$ref: "#/components/schemas/Number"}
        appended: {$ref: "#/components/schemas/Number"}
        bytes: {$ref: "#/components/schemas/Number"}
        retention: {$ref: "#/components/schemas/Retention"}
        mixed_retention: {type: boolean}
        compact: {type: boolean, description: In every partition. This and the next three are absent as for a log.}
        expire_keys: {type: boolean, description: In every partition.}
        kept_records: {$ref: "#/components/schemas/Number"}
        kept_bytes: {$ref: "#/components/schemas/Number"}
        mixed_compaction: {type: boolean, description: Present if the partitions differ in compact or expire_keys.}
        settings:
          type: array
          description: What Kafka's clients have stored. Absent in a list, and if there is nothing.
          items:
            type: object
            required: [name, value, effect]
            additionalProperties: false
            properties:
              name: {type: string}
              value: {type: string}
              effect: {type: string, description: '"enforced", or "none: " and the reason.'}
        readers: {$ref: "#/components/schemas/Log/properties/readers"}
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}}
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
    Groups:
      type: object
      required: [count, groups]
      additionalProperties: false
      properties:
        count: {$ref: "#/components/schemas/Number"}
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
    Group:
      type: object
      description: The readers of one name in a topic's partitions. A list leaves out members and offsets.
      required: [topic, name, lag, partitions, failing, paused, kafka, state, member_count]
      additionalProperties: false
      properties:
        topic: {type: string}
        name: {type: string}
        lag: {$ref: "#/components/schemas/Number"}
        partitions: {$ref: "#/components/schemas/Number"}
        failing: {$ref: "#/components/schemas/Number"}
        paused: {$ref: "#/components/schemas/Number"}
        kafka: {type: boolean}
        state: {type: string, enum: [stable, rebalancing, empty, unknown]}
        member_count: {$ref: "#/components/schemas/Number"}
        members: {type: array, items: {$ref: "#/components/schemas/GroupMember"}}
        offsets: {type: array, items: {$ref: "#/components/schemas/GroupOffset"}}
    GroupMember:
      type: object
      description: Its texts have %XX for bytes that are not plain ASCII.
      required: [id, client_id, host, partitions]
      additionalProperties: false
      properties:
        id: {type: string}
        client_id: {type: string}
        host: {type: string}
        partitions: {type: array, items: {$ref: "#/components/schemas/Number"}}
    GroupOffset:
      type: object
      description: The offset is null where the group has no reader.
      required: [partition, log, next_offset, offset, lag]
      additionalProperties: false
      properties:
        partition: {$ref: "#/components/schemas/Number"}
        log: {type: string}
        next_offset: {$ref: "#/components/schemas/Number"}
        offset: {type: integer, format: int64, minimum: 0, nullable: true}
        lag: {$ref: "#/components/schemas/Number"}
    Note: {type: string, description: Says that the request has covered only one partition of a topic.}
    Nothing: {type: object, properties: {note: {$ref: "#/components/schemas/Note"}}, additionalProperties: false}
    Trimmed: {type: object, required: [first_offset], properties: {note: {$ref: "#/components/schemas/Note"}, first_offset: {$ref: "#/components/schemas/Number"}}, additionalProperties: false}
    Retention:
      type: object
      required: [bytes, seconds]
      additionalProperties: false
      properties: {bytes: {$ref: "#/components/schemas/Number"}, seconds: {$ref: "#/components/schemas/Number"}, cap: {$ref: "#/components/schemas/Cap"}}
    Cap:
      type: integer
      minimum: 0
      description: The size in bytes at which the log refuses appends. An answer omits this field if the log has no cap. In a request, omit it to keep the cap, or send 0 to remove the cap.
    Compression: {type: string, enum: [zstd, none]}
    Retained:
      type: object
      required: [bytes, seconds]
      additionalProperties: false
      properties:
        bytes: {$ref: "#/components/schemas/Number"}
        seconds: {$ref: "#/components/schemas/Number"}
        cap: {$ref: "#/components/schemas/Cap"}
        lifted: {$ref: "#/components/schemas/Lifted"}
        note: {$ref: "#/components/schemas/Note"}
    Lifted:
      type: array
      description: The settings that went back to their defaults, by their names in text. Absent if there are none.
      items: {type: string, enum: [bytes, age, in_flight, timeout, retry, delay, attempts, dead_letter]}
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
        compact: {type: boolean, description: This and the next three are absent if both flags are off and nothing was compacted.}
        expire_keys: {type: boolean}
        kept_records: {type: integer, format: int64, minimum: 0, description: The records below first_offset that compaction has kept.}
        kept_bytes: {type: integer, format: int64, minimum: 0, description: "Of their values, which bytes does not count."}
        start_offset: {type: integer, format: int64, minimum: 0, description: "Where the compacted offsets begin, if there are any."}
        readers:
          type: object
          description: Present if the log has readers, and the client may read or administer it, or observe the cluster.
          required: [count, max_lag, slowest, failing, paused]
          additionalProperties: false
          properties:
            count: {type: integer, minimum: 1}
            max_lag: {$ref: "#/components/schemas/Number"}
            slowest: {type: string, description: The name of a reader with that lag.}
            failing: {type: integer, minimum: 0, description: Records of all its readers that have failed and are not done.}
            paused: {type: integer, minimum: 0, description: How many of its readers are paused.}
    Pass:
      type: object
      required: [done, cut, kept_records, kept_bytes]
      additionalProperties: false
      properties:
        done: {type: boolean}
        cut: {type: integer, format: int64, minimum: 0, description: The offset below which the pass compacts.}
        kept_records: {$ref: "#/components/schemas/Number"}
        kept_bytes: {$ref: "#/components/schemas/Number"}
    Version:
      type: object
      required: [version]
      additionalProperties: false
      properties: {version: {$ref: "#/components/schemas/Number"}}
    Keys:
      type: object
      required: [count, as_of, keys]
      additionalProperties: false
      properties:
        count: {type: integer, minimum: 0, description: "The keys of the whole log, whatever the prefix."}
        as_of: {type: integer, format: int64, minimum: 0, description: The page reflects all records below this offset.}
        next: {type: string, description: The path and query of the next page; absent on the last.}
        keys:
          type: array
          items:
            type: object
            required: [name, version, size, time, etag]
            additionalProperties: false
            properties:
              name: {type: string, description: Percent-encoded.}
              version: {$ref: "#/components/schemas/Number"}
              size: {$ref: "#/components/schemas/Number"}
              time: {type: string, format: date-time}
              etag: {type: string}
    Logs:
      type: object
      required: [count, logs]
      additionalProperties: false
      properties:
        count: {type: integer, minimum: 0, description: How many there are without the limit.}
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}}
    Reader:
      type: object
      required: [name, offset, lag, keep, skipped, paused, workers, in_flight, failing, dead, age_ms, waiting]
      additionalProperties: false
      properties:
        name: {type: string}
        offset: {$ref: "#/components/schemas/Number"}
        lag: {$ref: "#/components/schemas/Number"}
        keep: {type: boolean}
        skipped: {$ref: "#/components/schemas/Number"}
        paused: {type: boolean}
        workers: {$ref: "#/components/schemas/Activity"}
        in_flight: {$ref: "#/components/schemas/Activity"}
        failing: {$ref: "#/components/schemas/Activity"}
        dead: {$ref: "#/components/schemas/Activity"}
        age_ms: {$ref: "#/components/schemas/Activity"}
        waiting: {$ref: "#/components/schemas/Activity"}
    Activity: {type: integer, minimum: 0, nullable: true, description: "Null if it is not known. See docs/reference/readers.md#activity."}
    Delivery:
      type: object
      additionalProperties: false
      properties:
        in_flight: {type: integer, minimum: 1, maximum: 1024, default: 1, nullable: true}
        timeout_ms: {type: integer, minimum: 0, default: 0, nullable: true, description: 0 is none.}
        retry_ms: {type: integer, minimum: 0, nullable: true, description: "The pause after a first failed attempt, which doubles. Absent or 0 is 0.1 s, up to 30 s."}
        retry_most_ms: {type: integer, minimum: 0, nullable: true, description: "The longest pause. It goes with retry_ms, which is its default."}
        delay_ms: {type: integer, minimum: 0, nullable: true, description: A record goes to a worker once it is so old. Absent or 0 is none.}
        attempts: {type: integer, minimum: 0, default: 0, nullable: true, description: 0 is no limit. Any other needs a dead-letter log.}
        dead_letter: {type: string, nullable: true, description: "A log's name; empty if there is none, or the caller has no right on it."}
    NextOffset: {type: integer, minimum: 1, description: "Present if more rows may follow: ask again with it as `from`."}
    Waiting:
      type: object
      required: [waiting]
      additionalProperties: false
      properties:
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        waiting:
          type: array
          items:
            type: object
            required: [offset, attempts, next, why, reason]
            additionalProperties: false
            properties:
              offset: {$ref: "#/components/schemas/Number"}
              attempts: {type: integer, minimum: 0, description: Those that have failed.}
              next: {type: string, format: date-time, nullable: true, description: "When it is due; null while a worker has it."}
              why: {type: string, enum: [retry, release, due]}
              reason: {type: string, description: "What its worker last gave; may be empty."}
    Woken:
      type: object
      required: [woken]
      additionalProperties: false
      properties:
        note: {type: string, description: Present if the log is one partition of a topic.}
        woken: {type: integer, minimum: 0, description: The records whose wait has ended.}
    Failing:
      type: object
      required: [failing]
      additionalProperties: false
      properties:
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        failing:
          type: array
          items:
            type: object
            required: [offset, attempts, next, reason]
            additionalProperties: false
            properties:
              offset: {$ref: "#/components/schemas/Number"}
              attempts: {type: integer, minimum: 1, description: That have failed.}
              next: {type: string, format: date-time, nullable: true, description: From when it may come again; null while a worker has it.}
              reason: {type: string, description: Of the last failure; empty if the leader does not know it.}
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
    Locks:
      type: object
      required: [locks, omitted]
      additionalProperties: false
      properties:
        locks:
          type: array
          items:
            type: object
            required: [name, mode, state, member, user, pid, since]
            additionalProperties: false
            properties:
              name: {type: string, description: The key's file name in a mount. Percent-decoding gives the key.}
              mode: {type: string, enum: [shared, exclusive, creation]}
              state: {type: string, enum: [held, waiting]}
              member: {type: string}
              user: {type: string}
              pid: {type: integer, minimum: 0, description: 0 if it is not known.}
              since: {type: string, format: date-time}
        omitted: {type: integer, minimum: 0, description: "The locks past the first 1,024, which are not listed."}
    Readers:
      type: object
      required: [readers]
      additionalProperties: false
      properties: {readers: {type: array, items: {$ref: "#/components/schemas/Reader"}}}
    TokenName: {type: string, pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,62}$"}
    Grants: {type: array, items: {type: string, enum: [produce, read, consume, observe, admin]}}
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
      required: [id, name, address, role, pinned, state, match, lag, version]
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
        version: {type: string, nullable: true, description: "As of its last message; null if this member has had none since it started."}
    Level: {type: integer, minimum: 1, nullable: true, description: "Null at a spare that does not know it."}
    History:
      type: object
      required: [samples]
      additionalProperties: false
      properties:
        samples:
          type: array
          maxItems: 150
          items:
            type: object
            required: [age_ms, span_ms]
            additionalProperties: false
            properties:
              age_ms: {type: integer, minimum: 0, description: Since the sample ended.}
              span_ms: {type: integer, minimum: 1}
              records: {type: integer, minimum: 0, description: Committed in the cluster. Absent if this member could not know.}
              append_seconds: {$ref: "#/components/schemas/Latency"}
              sync_seconds: {$ref: "#/components/schemas/Latency"}
    Latency:
      type: object
      required: [median, p99]
      additionalProperties: false
      properties:
        median: {type: number}
        p99: {type: number}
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
      required: [version, health, health_text, name, id, role, state, leader, term, commit, first_offset, next_offset, bytes, started,
                 level, level_text]
      additionalProperties: false
      properties:
        version: {type: string}
        health:
          type: string
          enum: [ok, voter_unreachable, voter_behind, no_leader, catching_up, stalled, damaged, full, clock_far, probation,
                 behind, duplicate, removed, kafka, certificate, failed,
            certificate_refused, compaction, queue_stopped]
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
        level: {$ref: "#/components/schemas/Level"}
        level_text: {type: string, nullable: true, description: "Whether the level can be raised, and what that gains; null at the highest."}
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
