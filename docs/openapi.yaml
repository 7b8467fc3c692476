openapi: 3.0.3
info:
  title: clog
  version: "1"
  description: A replicated commit log over HTTP; docs/reference/http.md is the introduction. The schemas give the canonical forms. Requests also accept yes/no, on/off and 1/0 for booleans, durations such as 2m in wait and lease, and JSON strings such as "50MiB" for bytes and cap, or "7d" for seconds and keys that end in _ms. In JSON, keys are case-insensitive, and a byte-order mark or ASCII text in UTF-16 is accepted. Any request may have ?cluster=N, and then fails with 410 on a different cluster. Answers may gain fields, so ignore those that you do not know. A request must have only the listed fields, even where it shares its schema with an answer.
  license: {name: Apache-2.0}
servers:
  - {url: "http://127.0.0.1:8080", description: "By default, a member without --tls serves only its own machine."}
  - url: "https://{member}"
    description: A member with --tls, or a proxy.
    variables: {member: {default: "log.example.com", description: "HOST or HOST:PORT"}}
# A client certificate, or without --tls the local user, works in place of a token.
security: [{token: []}, {}]
paths:
  /:
    get:
      summary: Reads as in the book "Distributed Services with Go".
      description: Returns the record whose offset is in the body.
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
      responses:
        "200": {description: The record., content: {application/json: {schema: {$ref: "#/components/schemas/BookRecord"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Appends as in the book "Distributed Services with Go".
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/BookRecord"}}}}
      responses:
        "200": {description: The record is committed., content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
        default: {$ref: "#/components/responses/Error"}
  /ui:
    get:
      summary: The dashboard.
      description: "Add #log=NAME to open a log, and to that &reader=NAME for a reader's settings and jobs, or &offset=N for one record. #topic=NAME opens a topic, and with &group=NAME a group's members and offsets. A search covers the latest 2,000 records, and then 50,000 older ones at a time."
      security: []
      responses:
        "200": {description: "The page, which loads its data with further requests.", content: {text/html: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/records:
    get: &range
      summary: The records up to the current end, as lines of JSON.
      description: "They begin at from or since, and by default at the first record. With Accept: application/octet-stream, their bytes are concatenated instead."
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
        - {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200":
          description: One line of JSON per record, or the records' bytes concatenated. A truncated response lacks its final chunk; over HTTP/1.0, the connection ends with an error.
          headers:
            Clog-First-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Cluster: {schema: {$ref: "#/components/schemas/Number"}, description: "The cluster's id. A request with ?cluster=N fails with 410 on any other cluster."}
            Clog-Next-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content:
            application/x-ndjson: {schema: {$ref: "#/components/schemas/Record"}}
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Error"}
    post: &append
      summary: Appends one record or a batch.
      description: "The records get consecutive offsets, and are appended all or not at all. With Clog-Expected-Offset, the request fails with 412 unless its first record gets that offset. The body may have Content-Encoding: gzip. Values in JSON are decoded as base64. If one, such as \"high\", looks like base64 only by chance, the response has a Clog-Warning."
      parameters:
        - {name: Clog-Expected-Offset, in: header, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Once"}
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
          description: The records are committed, starting at this offset.
          headers:
            Clog-Warning: {required: false, schema: {type: string}, description: "The input was accepted but may not mean what you intended."}
            Clog-Id-Window: {required: false, schema: {$ref: "#/components/schemas/Number"}, description: "For how many seconds the Idempotency-Key protects the append. Without this header, it does not."}
            Clog-Repeated: {required: false, schema: {type: string, enum: ["true"]}, description: An earlier request with the same Idempotency-Key has appended the records.}
            Location: {schema: {type: string}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Appended"}}}
        default: {$ref: "#/components/responses/Error"}
    delete: &trim
      summary: Deletes the records before an offset.
      parameters:
        - {name: below, in: query, required: true, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: The records have been deleted., content: {application/json: {schema: {$ref: "#/components/schemas/Trimmed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/lines:
    post: &lines
      summary: Appends each line as a record.
      description: All lines form one batch, and each record includes its newline. With application/json, each element of an array, or each of several objects, becomes one line. Empty lines are records, and carriage returns are kept. From JSON, only line breaks and indentation are removed. The Clog- headers apply to every line. With clogd's option --long-lines split, a line that is too long becomes several records. A compacted log still refuses it, because the last piece would become the key's value.
      parameters:
        - {name: Content-Encoding, in: header, schema: {type: string, enum: [gzip, identity]}}
        - {name: Clog-Expected-Offset, in: header, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Once"}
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
      summary: A record's bytes, or its JSON.
      description: The response is cacheable as immutable for the default log or with ?id=N; otherwise caches must revalidate it.
      parameters:
        - {name: offset, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "200":
          description: The record's bytes, or JSON if the Accept header asks for it.
          headers:
            ETag: {schema: {type: string}}
            Last-Modified: {schema: {type: string}, required: false, description: "For a named log, present only with ?id=N."}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Term: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Key: {schema: {$ref: "#/components/schemas/ClogKey"}, required: false}
            Clog-Headers: {schema: {$ref: "#/components/schemas/ClogHeaders"}, required: false}
            Clog-Producer-Time: {schema: {$ref: "#/components/schemas/ClogProducerTime"}, required: false}
            Clog-Null: {schema: {$ref: "#/components/schemas/ClogNull"}, required: false}
            Clog-Newline: {schema: {$ref: "#/components/schemas/ClogNewline"}, required: false}
            Clog-Omitted: {schema: {type: string, enum: [key, headers, "key, headers"]}, required: false, description: The attributes that were too large for HTTP headers. Request JSON to get them.}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "304": {description: The client's copy is current.}
        default: {$ref: "#/components/responses/Error"}
  /v1/tail:
    get: &tail
      summary: Streams new records.
      description: The stream has server-sent events, or is a WebSocket. It starts with new records, unless the request has from or since. An event's id is the record's offset. The event trimmed reports records that were trimmed before they could be sent, and removed ends the tail of a removed log.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
        - {name: Last-Event-ID, in: header, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: An event for each record., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/event-stream: {schema: {$ref: "#/components/schemas/Record"}}}}
        "101": {description: "A WebSocket with one text message per record. Its close code is 1001 if the member is shutting down, 1008 if your access was revoked, 1011 if a record cannot be read, and 4410 if the log was removed.", headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/members:
    get:
      summary: The members.
      parameters: [{name: memory, in: query, schema: {type: boolean}, description: Adds each member's memory.}]
      responses:
        "200": {description: The members., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Members"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/status:
    get:
      summary: This member's state and health.
      description: It also has the offsets and the size of the default log.
      responses:
        "200": {description: The status., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/history:
    get:
      summary: The samples behind the dashboard's graphs.
      description: This member's statistics for the last five minutes, sampled every 2 seconds, oldest first. They start again when the member restarts. The dashboard's graphs show the cluster's throughput, and this member's append latency and disk syncs. Throughput has a gap while the member has no leader or is catching up.
      parameters:
        - {name: log, in: query, description: Counts only this log's records., schema: {type: string}}
        - {name: topic, in: query, description: Counts only this topic's records., schema: {type: string}}
      responses:
        "200": {description: The samples., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/level:
    get:
      summary: The cluster's format level.
      description: The level is the version of its data format.
      responses:
        "200": {description: The level., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Raises the cluster's format level. Afterwards you cannot downgrade to a version that does not support it. Fails with 400 for an unknown level and with 409 if a member is too old or unreachable.
      requestBody: {required: true, content: {application/json: {schema: {type: integer, minimum: 1}}}}
      responses:
        "200": {description: The cluster's new level., content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/compression:
    get:
      summary: The compression, `zstd` or `none`.
      description: Whether the cluster compresses its older records.
      responses:
        "200": {description: The codec., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Switches compression on or off.
      description: One flipped bit destroys up to 256 KiB of compressed records unless another member can repair them.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
      responses:
        "200": {description: The new setting., content: {application/json: {schema: {$ref: "#/components/schemas/Compression"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ids:
    get:
      summary: The window of append ids.
      description: For how long an Idempotency-Key prevents duplicates.
      responses:
        "200": {description: The window., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/IdWindow"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets that window, or turns ids on or off. Turning them on fails with 409 if a member is too old or unreachable.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/IdWindow"}}}}
      responses:
        "200": {description: The new window., content: {application/json: {schema: {$ref: "#/components/schemas/IdWindow"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/retention:
    get: &retention
      summary: The log's retention and cap.
      responses:
        "200": {description: The limits; 0 means no limit., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
        default: {$ref: "#/components/responses/Error"}
    put: &retain
      summary: Replaces the retention. Both bytes and seconds are required.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
      responses:
        "200": {description: The new limits., content: {application/json: {schema: {$ref: "#/components/schemas/Retained"}}}}
        default: {$ref: "#/components/responses/Error"}
    patch: &change_retention
      summary: Changes only the specified limits. 0 or null removes a limit.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {bytes: {type: integer, minimum: 0, nullable: true}, seconds: {type: integer, minimum: 0, nullable: true}, cap: {type: integer, minimum: 0, nullable: true}}
      responses:
        "200": {description: The new limits., content: {application/json: {schema: {$ref: "#/components/schemas/Retained"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics:
    get:
      summary: The topics.
      description: Lists those on which the client has any right, sorted by name. A plain log is a topic with one partition.
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 255}}
        - {$ref: "#/components/parameters/FirstRow"}
        - {$ref: "#/components/parameters/Rows"}
      responses:
        "200": {description: Success., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/groups:
    get:
      summary: The groups of all topics.
      description: Lists those of the topics that the client may read or administer.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: Success., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    get:
      summary: The topic, with its partitions and groups.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: Success., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Topic"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Creates a topic or adds partitions to it.
      parameters:
        - {name: partitions, in: query, schema: {type: integer, minimum: 1, maximum: 10000}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes all logs of a topic.
      description: They must be empty, unless force=true, which deletes their records first.
      parameters: [{$ref: "#/components/parameters/Force"}]
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/records:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    delete:
      summary: Deletes all records, with `?force=true`.
      description: Fails with 403 if the topic is compacted and expire_keys is off.
      parameters: [{$ref: "#/components/parameters/Force"}]
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/retention:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets each partition's retention.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Retention"}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
    patch:
      summary: Changes only the specified limits in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: object, properties: {bytes: {type: integer, minimum: 0, nullable: true}, seconds: {type: integer, minimum: 0, nullable: true}, cap: {type: integer, minimum: 0, nullable: true}}}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/whole_parts:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets this flag in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/compact:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets this flag in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/expire_keys:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets this flag in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/append_time:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    put:
      summary: Sets this flag in each partition.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups:
    parameters: [{$ref: "#/components/parameters/Topic"}]
    get:
      summary: The topic's groups.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: Success., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: A group, with its members and offsets.
      parameters: [{$ref: "#/components/parameters/FirstRow"}, {$ref: "#/components/parameters/Rows"}]
      responses:
        "200": {description: Success., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a group's readers. Fails with 409 while the group is running.
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/offset:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Moves a stopped group.
      description: Resets its offset in each partition, to first or end as the body says, or to the time in since. Fails with 409 while the group is running.
      parameters: [{$ref: "#/components/parameters/Since"}]
      requestBody: {required: false, content: {text/plain: {schema: {type: string, enum: [first, end]}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/keep:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Sets keep in a group's readers.
      description: Sets whether retention keeps the records that the group has not handled.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/topics/{topic}/groups/{reader}/paused:
    parameters: [{$ref: "#/components/parameters/Topic"}, {$ref: "#/components/parameters/Reader"}]
    put:
      summary: Pauses or resumes a group's readers.
      description: Pausing fails with 409 while the group is running.
      requestBody: {required: true, content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The change has been applied to all partitions., content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs:
    get:
      summary: The logs.
      description: Lists those on which the client has any right, sorted by name.
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 255}}
        - {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {description: The logs., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Logs"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}:
    parameters: [{$ref: "#/components/parameters/Log"}]
    get:
      summary: The log, with its offsets and size.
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
      summary: Removes a log, which must first be emptied by trimming. To trim a compacted log, turn compact off first.
      parameters: [{$ref: "#/components/parameters/LogId"}]
      responses:
        "200": {description: Removed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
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
      summary: Whether trims remove only whole parts.
      description: The parts are the files in the log's folder parts/.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether trimming removes only whole parts (the files in the log's parts/ folder).
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/compact:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether the log is compacted.
      description: A compacted log keeps each key's current value.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether the log keeps each key's current value.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/expire_keys:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether retention and trims may delete current values.
      description: This applies to the keys of a compacted log.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether retention and trimming may delete a key's current value in a compacted log.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/append_time:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: Whether Kafka clients see the append time.
      description: They then see it, and search by it, instead of the producer's timestamp.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether Kafka clients see and search by the append time instead of the producer's timestamp.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/compaction:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    post:
      summary: Compacts the log now.
      description: Compacts up to the last record or the slowest reader, and waits for the result. Fails with 409 and ETXTBSY if a reader keeps a value readable that was replaced or removed before the request.
      parameters:
        - {name: below, in: query, schema: {$ref: "#/components/schemas/Number"}, description: Compacts only the records before this offset.}
        - {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 20}, description: Seconds to wait for the compaction to finish.}
      responses:
        "200": {description: The compaction has finished., content: {application/json: {schema: {$ref: "#/components/schemas/Pass"}}}}
        "202": {description: "The compaction is still running. To wait for it, repeat the request with ?below= set to the response's below field.", content: {application/json: {schema: {$ref: "#/components/schemas/Pass"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/locks:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: The locks on keys.
      description: Lists their holders and waiters.
      responses:
        "200": {description: "Sorted by key, holders before waiters.", content: {application/json: {schema: {$ref: "#/components/schemas/Locks"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Breaks the locks on a key.
      description: Breaks those that are held, and fails with 404 if there are none. The key passes to the next waiter once their leases have run out.
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}, description: "The key: any bytes, percent-encoded. + stands for a space."}
        - {name: pid, in: query, schema: {type: integer, minimum: 1}, description: Breaks only the locks of the holder with this process id.}
      responses:
        "200": {description: The locks that were broken., content: {application/json: {schema: {$ref: "#/components/schemas/Locks"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/keys:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}]
    get:
      summary: A page of keys.
      description: The log must be compacted. Keys are in byte order, and a page may have fewer than the limit. To follow changes, tail the log from the first page's as_of.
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
      - {name: key, in: path, required: true, schema: {type: string}, description: "Any bytes, percent-encoded. It may contain /. For the empty key and the keys . and .., send the same requests to /keys/?name=KEY. In a query, + stands for a space."}
      - {name: If-Match, in: header, schema: {type: string, maxLength: 255}, description: "An ETag, a list of ETags, or *, which requires that the key exists. A weak ETag never matches. If a condition fails, the response is 412, with the key's current ETag. An ETag survives compaction, and never matches in a recreated log or a restored cluster."}
      - {name: If-None-Match, in: header, schema: {type: string, maxLength: 255}, description: "An ETag, a list of ETags, or *, which requires that the key does not exist. Date conditions are ignored because values have no Last-Modified."}
    get:
      summary: A key's current value.
      description: The value is the latest one, or else the request fails with 503. With stale=true the member answers from its own copy, even without a leader.
      parameters: [{$ref: "#/components/parameters/Stale"}]
      responses:
        "200":
          description: The value's bytes, with its attributes as headers, or JSON if the Accept header asks for it.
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
      summary: Sets a key's value to the request body, regardless of Content-Type. Without a condition or upsert, it works on any log.
      parameters:
        - {name: upsert, in: query, schema: {type: boolean}, description: "Looks up the key first and returns 201 if it is new. Like a condition or a rename, it requires a compacted log and the 'read' right."}
        - {name: Clog-Headers, in: header, schema: {$ref: "#/components/schemas/ClogHeaders"}}
        - {name: Clog-Producer-Time, in: header, schema: {$ref: "#/components/schemas/ClogProducerTime"}}
      requestBody: {required: true, content: {"*/*": {schema: {type: string, format: binary}}}}
      responses:
        "200": {description: "The value is committed. Without a condition or upsert, this is also the status for a new key.", headers: {ETag: {schema: {type: string}}}, content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        "201": {description: "The value is committed, and the key is new. Only with a condition or upsert.", headers: {ETag: {schema: {type: string}}}, content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a key by appending a tombstone, whether or not the key exists.
      responses:
        "200": {description: The version is the tombstone's offset., content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Renames a key atomically.
      parameters:
        - {name: to, in: query, required: true, schema: {type: string}, description: The new name.}
        - {name: replace, in: query, schema: {type: boolean, default: true}, description: "If false, the request fails with 409 when a key with the new name exists."}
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
      summary: The reader, with its lag and activity.
      responses:
        "200": {description: The reader., content: {application/json: {schema: {$ref: "#/components/schemas/Reader"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Creates a reader, by default at the oldest record.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes a reader.
      responses:
        "200": {description: Removed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/offset:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The offset of its first unhandled record.
      responses:
        "200": {description: The offset., content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Moves a reader to the offset or time given in the body or the query.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}}
        - {$ref: "#/components/parameters/Since"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
      responses:
        "200": {description: The reader has been moved., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/keep:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Whether retention keeps its unhandled records.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets whether retention keeps the records that the reader has not handled.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/paused:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Whether the reader is paused.
      responses:
        "200": {description: The setting., content: {application/json: {schema: {type: boolean}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Pauses or resumes the reader. While it is paused, no consumer gets new records.
      requestBody: {content: {application/json: {schema: {type: boolean}}}}
      responses:
        "200": {description: The setting has been changed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/next:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Acknowledges a response, and returns the next records.
      description: Records that workers have acknowledged are left out, and in a compacted log the offsets may have gaps. A request without ack counts as a new consumer. A receipt acknowledges nothing once the reader was moved, another consumer took over, or the cluster was restored or recovered.
      parameters:
        - {$ref: "#/components/parameters/Ack"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, default: 1}}
        - {name: wait, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 20}, description: "Seconds to wait for the reader and for a record. If another consumer holds the reader, the 409 comes after at least 2 seconds."}
        - {name: lease, in: query, schema: {type: integer, minimum: 0, maximum: 600, default: 5}, description: "Seconds to keep the reader after the response, limited by the reader's timeout. A waiting consumer takes over about 3 seconds later."}
      responses:
        "200":
          description: One line of JSON per record, or the records' bytes concatenated. A truncated response lacks its final chunk; over HTTP/1.0, the connection ends with an error.
          headers:
            Clog-Receipt: {schema: {type: string}}
            Clog-Trimmed: {schema: {$ref: "#/components/schemas/Number"}, description: How many records were trimmed before the reader reached them.}
            Clog-Warning: {required: false, schema: {type: string}, description: "The receipt has acknowledged nothing, or the records may include jobs that are not due yet."}
            Clog-First-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Next-Offset: {schema: {$ref: "#/components/schemas/Number"}}
            Clog-Log-Id: {schema: {$ref: "#/components/schemas/Number"}}
          content:
            application/x-ndjson: {schema: {$ref: "#/components/schemas/Record"}}
            application/octet-stream: {schema: {type: string, format: binary}}
        "204":
          description: No record arrived in time.
          headers:
            Clog-Receipt: {schema: {type: string}}
            Clog-Trimmed: {schema: {$ref: "#/components/schemas/Number"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/release:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Frees the reader, or hands a job back.
      description: With ack, acknowledges the previous response and frees the reader for another consumer. With receipt, hands a job back without counting an attempt.
      parameters:
        - {$ref: "#/components/parameters/Ack"}
        - {name: receipt, in: query, schema: {type: string}, description: The Clog-Receipt header returned by /take.}
      requestBody:
        description: Only with receipt. Postpones the job. If the pause cannot be stored, the request fails, but the job is still returned and may be delivered early.
        content:
          application/json:
            schema:
              type: object
              required: [pause_ms]
              additionalProperties: false
              properties:
                pause_ms: {type: integer, minimum: 0, maximum: 9223372036854, description: The time until the job is delivered again.}
                reason: {type: string, description: Requires a pause above 0. Truncated to one line of 200 bytes.}
      responses:
        "204": {description: The job has been returned.}
        "200": {description: The reader's offset., content: {application/json: {schema: {$ref: "#/components/schemas/Offset"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/skipped:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: How many records the reader has missed.
      description: Counts the records that were skipped or trimmed before the reader had handled them.
      responses:
        "200": {description: The count., content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/outcomes:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: Counts done jobs and failed attempts.
      description: The counts cover the leader's current term, so they start again at an election.
      responses:
        "200":
          description: The counts, modulo 2^32. The object is empty if the leader does not report them, or the reader is not used as a work queue.
          content: {application/json: {schema: {type: object, properties: {term: {type: integer, minimum: 0}, done: {type: integer, minimum: 0}, failed: {type: integer, minimum: 0}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/handled:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The records that are done.
      description: They are all records below the reader's offset, and some ranges above it.
      parameters: [{name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The lowest offset of a range to list.}]
      responses:
        "200":
          description: The ranges are sorted. If there are more, pass next_offset as from.
          content:
            application/json:
              schema:
                type: object
                required: [offset, ranges]
                properties:
                  offset: {$ref: "#/components/schemas/Number"}
                  ranges: {type: array, items: {type: object, required: [first, last], properties: {first: {$ref: "#/components/schemas/Number"}, last: {$ref: "#/components/schemas/Number"}}}}
                  next_offset: {$ref: "#/components/schemas/Number"}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/delivery:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The delivery settings.
      responses:
        "200": {description: The settings., content: {application/json: {schema: {$ref: "#/components/schemas/Delivery"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Replaces the delivery settings. Omitted settings return to their defaults.
      requestBody: &delivery
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Delivery"}}
          text/plain: {schema: {type: string, example: in_flight=16 timeout=5m retry=10s..1h}}
      responses: &delivered
        "200":
          description: The settings have been changed.
          content:
            application/json:
              schema: {type: object, properties: {lifted: {$ref: "#/components/schemas/Lifted"}}}
        default: {$ref: "#/components/responses/Error"}
    patch:
      summary: Changes only the specified settings. 0 or null resets a setting.
      requestBody: *delivery
      responses: *delivered
  /v1/logs/{log}/readers/{reader}/holders:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: The workers that hold jobs.
      description: Also lists a consumer that holds the whole reader.
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Holders"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/redrive:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Requeues the dead letters.
      description: Appends them to the reader's log. Safe to repeat; none is requeued twice.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                first: {type: integer, minimum: 0, default: 0, description: An offset in the dead-letter log.}
                last: {type: integer, minimum: 0, description: "An offset in the dead-letter log; by default, its current last record."}
                dead_letter: {type: string, description: "The dead-letter log; by default, the one in the reader's delivery settings."}
                unlabelled: {type: boolean, default: false, description: Also send the records that lack the headers clog.log and clog.reader.}
      responses:
        "200":
          description: How many dead letters were requeued, and how many were skipped for each reason.
          content:
            application/json:
              schema:
                type: object
                required: [sent, foreign, unlabelled, damaged, outdated]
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
      summary: The failed jobs.
      description: Lists the jobs that have failed and are not done.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The lowest offset to list.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}, description: "The maximum number of rows. A response never has more than 4,096."}
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Failing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/waiting:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    get:
      summary: All waiting jobs.
      description: Lists the unfinished jobs that have failed, were postponed or have a due time.
      parameters:
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The lowest offset to list.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1}, description: "The maximum number of rows. A response never has more than 4,096."}
      responses:
        "200": {description: Sorted by offset., content: {application/json: {schema: {$ref: "#/components/schemas/Waiting"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/wake:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Makes waiting jobs due now.
      description: The body is the offset of one job, or all for every job whose last attempt failed.
      requestBody:
        required: true
        content: {application/json: {schema: {oneOf: [{$ref: "#/components/schemas/Number"}, {type: string, enum: [all]}]}}}
      responses:
        "200": {description: The jobs are now due., content: {application/json: {schema: {$ref: "#/components/schemas/Woken"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/skip:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Marks a job as done.
      description: The body is the job's offset. This works even while a worker holds the job.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Number"}}}}
      responses:
        "200": {description: The job is done., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/take:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Takes one job.
      description: No other worker gets it until it is returned or its lease ends.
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
            Clog-Omitted: {schema: {type: string, enum: [key, headers, "key, headers"]}, required: false, description: The attributes that were too large for HTTP headers. Request JSON to get them.}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/json: {schema: {$ref: "#/components/schemas/Record"}}
        "204": {description: No job became available in time.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/ok:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Acknowledges the job.
      description: This still succeeds after the lease has ended, unless another worker has taken the job.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      responses:
        "204": {description: The acknowledgement is committed.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/working:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Renews the job's lease.
      description: Also restarts the reader's timeout.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
        - {$ref: "#/components/parameters/Lease"}
      responses:
        "204": {description: This worker still holds the job.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/retry:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Counts a failed attempt.
      description: Hands the job back.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: {type: string, description: Truncated to one line of 200 bytes.}
                pause_ms: {type: integer, minimum: 0, maximum: 9223372036854, description: "The time until the job is delivered again; by default, the reader's retry pause."}
      responses:
        "204": {description: The failed attempt is committed.}
        default: {$ref: "#/components/responses/Error"}
  /v1/logs/{log}/readers/{reader}/fail:
    parameters: [{$ref: "#/components/parameters/Log"}, {$ref: "#/components/parameters/LogId"}, {$ref: "#/components/parameters/Reader"}]
    post:
      summary: Counts a failed attempt, which `final` makes the last.
      description: Hands the job back. With final, it becomes a dead letter at once.
      parameters:
        - {$ref: "#/components/parameters/Receipt"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                reason: {type: string, description: Truncated to one line of 200 bytes.}
                final: {type: boolean, default: false, description: "The record goes to the dead-letter log now, if the reader has one."}
      responses:
        "204": {description: The job has been returned.}
        default: {$ref: "#/components/responses/Error"}
  /v1/acl:
    get:
      summary: The access list, as text.
      responses:
        "200": {description: Its text., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Sets the access list; the body is its text, regardless of Content-Type.
      parameters:
        - {name: force, in: query, schema: {type: boolean}, description: Makes the change even if the caller would lose the 'admin' right.}
      requestBody: {required: true, content: {text/plain: {schema: {type: string, minLength: 1, maxLength: 32768}}}}
      responses:
        "200": {description: The change is committed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Removes the access list.
      parameters:
        - {name: force, in: query, schema: {type: boolean}, description: Makes the change even if the caller would lose the 'admin' right.}
      responses:
        "200": {description: The access list has been removed., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/tokens:
    get:
      summary: The tokens, without their secrets.
      responses:
        "200": {description: The tokens., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Tokens"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Creates a token.
      description: Its secret appears only in this response.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}}
      responses:
        "201": {description: The change is committed., content: {application/json: {schema: {$ref: "#/components/schemas/Token"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/tokens/{name}:
    delete:
      summary: Revokes a token.
      parameters:
        - {name: name, in: path, required: true, schema: {$ref: "#/components/schemas/TokenName"}}
      responses:
        "200": {description: The token has been revoked., content: {application/json: {schema: {$ref: "#/components/schemas/Nothing"}}}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      summary: Metrics for Prometheus.
      responses:
        "200": {description: The metrics in Prometheus's text format., headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get:
      summary: Whether the process is running.
      description: It needs no right.
      security: []
      responses:
        "200": {description: It is running., content: {text/plain: {schema: {type: string}}}}
  /readyz:
    get:
      summary: Whether this member accepts appends.
      description: It needs no right.
      security: []
      responses:
        "200": {description: It accepts appends., content: {text/plain: {schema: {type: string}}}}
        "503": {description: It does not accept appends; the body says why., content: {text/plain: {schema: {type: string}}}}
  /v1/queues:
    get:
      summary: All work queues.
      description: Lists those of the logs that the client may read or administer.
      responses:
        "200":
          description: The readers that are work queues, in no particular order.
          headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}
          content:
            application/json:
              schema:
                type: object
                required: [readers]
                properties:
                  withheld: {$ref: "#/components/schemas/Withheld"}
                  readers:
                    type: array
                    items:
                      type: object
                      required: [log, reader, paused, lag, failing, waiting, dead]
                      properties:
                        log: {type: string}
                        reader: {type: string}
                        paused: {type: boolean}
                        lag: {type: integer, minimum: 0}
                        failing: {type: integer, minimum: 0}
                        waiting: {type: integer, minimum: 0}
                        dead: {type: integer, minimum: 0, nullable: true, description: Null without a right on the dead-letter log.}
        default: {$ref: "#/components/responses/Error"}
  /v1/dead-letters:
    get:
      summary: The readers with a dead-letter log.
      description: A reader is listed if the client may read or administer its log, and has some right on the dead-letter log.
      responses:
        "200":
          description: The readers, in no particular order.
          headers: {Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}
          content:
            application/json:
              schema:
                type: object
                required: [readers]
                properties:
                  withheld: {$ref: "#/components/schemas/Withheld"}
                  readers:
                    type: array
                    items:
                      type: object
                      required: [log, reader, dead_letter, dead]
                      properties:
                        log: {type: string}
                        reader: {type: string}
                        dead_letter: {type: string, description: The name of the dead-letter log.}
                        dead: {type: integer, description: The number of dead letters that have not been redriven. Readers that share the log show the same number.}
        default: {$ref: "#/components/responses/Error"}
components:
  parameters:
    Log: {name: log, in: path, required: true, schema: {type: string, maxLength: 255, pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]*(@[1-9][0-9]{0,4})?$"}}
    Topic: {name: topic, in: path, required: true, schema: {type: string, maxLength: 255}}
    FirstRow: {name: from, in: query, schema: {$ref: "#/components/schemas/Number"}, description: "The index of the first topic, log, group or offset to return."}
    Rows: {name: limit, in: query, schema: {$ref: "#/components/schemas/Number"}, description: "The maximum number of topics, logs, groups or offsets to return."}
    IdempotencyKey: {name: Idempotency-Key, in: header, schema: {type: string, minLength: 1}, description: "An id. Within the cluster's window, a repeat of the request gets the first offset and appends nothing. See docs/reference/ids.md."}
    Once: {name: once, in: query, schema: {type: boolean}, description: "Refuses the append unless its Idempotency-Key protects it: with 409 if ids are off, and otherwise with 400."}
    Force: {name: force, in: query, schema: {type: boolean}, description: Confirms that the topic's records are to be deleted.}
    Stale: {name: stale, in: query, schema: {type: boolean}, description: "The member answers from its own state, without asking the leader."}
    LogId: {name: id, in: query, schema: {$ref: "#/components/schemas/Number"}, description: The request fails with 410 unless the log has this id.}
    Reader: {name: reader, in: path, required: true, schema: {type: string, maxLength: 255, pattern: "^(?![.])([A-Za-z0-9._-]|%[0-9A-F]{2})+$"}}
    Since: {name: since, in: query, schema: {type: string, maxLength: 64}, description: "Instead of from: an age such as 1h, ISO 8601, or seconds since 1970."}
    Ack: {name: ack, in: query, schema: {type: string}, description: The Clog-Receipt of the last response that you have handled.}
    Receipt: {name: receipt, in: query, required: true, schema: {type: string}, description: The Clog-Receipt header returned by /take.}
    Lease: {name: lease, in: query, schema: {type: integer, minimum: 0, maximum: 600}, description: "Seconds to hold the job; by default the reader's timeout, or 60 without one. No lease outlasts that timeout. If the member fails, the worker keeps the job for about 3 more seconds, and can continue on another member."}
  headers:
    Unconfirmed:
      required: false
      schema: {type: string, enum: ["true"]}
      description: No leader has confirmed this response, so it may lack changes that other members have acknowledged. See docs/reference/consistency.md.
  securitySchemes:
    token: {type: http, scheme: bearer, description: A clog token or a JSON Web Token.}
  responses:
    Error: {description: "The request failed. docs/reference/errors.md lists the statuses. These causes exist only in HTTP: 400, the request is not valid HTTP; 403, it comes from a web page of another origin; 404, the path does not exist; 405, the path does not support the method; 411, the body has no length; 412, If-Match or a similar condition is not met; 415, the Content-Type or Content-Encoding is not supported; 431, the headers are too many or too large; 501, the Transfer-Encoding is not chunked. Conditions work on records and keys, and any other change that depends on an entity tag fails with 412. A request that a proxy might parse differently is refused, and its connection is closed. That includes repeated Content-Length or Host headers, folded headers, bare LF, and trailers.", headers: {Clog-Refusal: {description: "The name of the cause, such as NO_SUCH_KEY.", schema: {type: string}}, Clog-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}}
  schemas:
    Number: {type: integer, format: int64, minimum: 0, maximum: 9223372036854775807}
    Base64: {type: string, format: byte}
    Bytes: {type: string, format: byte, nullable: true, description: Null and empty are different values.}
    Headers:
      type: array
      maxItems: 64
      description: A record's headers, in order. Names may repeat. Each has name, or name_base64 if the name is not UTF-8 or has a NUL.
      items:
        type: object
        required: [value]
        properties: {name: {type: string}, name_base64: {$ref: "#/components/schemas/Base64"}, value: {$ref: "#/components/schemas/Bytes"}}
    ProducerTime: {type: string, format: date-time}
    ClogKey: {type: string, description: "With application/octet-stream: the record's key, percent-encoded."}
    ClogHeaders: {type: string, description: "With application/octet-stream: NAME=VALUE, separated by commas and percent-encoded. %null is a null value."}
    ClogProducerTime: {type: string, format: date-time, description: "With application/octet-stream: the producer's time."}
    ClogNull: {type: string, enum: ["true", "false"], description: "With application/octet-stream: the value is null, and the body is empty."}
    ClogNewline: {type: string, enum: ["true", "false"], description: "With application/octet-stream: a newline is added after the value when records are concatenated."}
    Offset: {type: object, required: [offset], properties: {offset: {$ref: "#/components/schemas/Number"}}}
    BookRecord:
      type: object
      required: [record]
      properties:
        record:
          type: object
          required: [value]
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
          description: Every line that a range or `clog read --json` prints is valid here. Specify bytes in base64 or as text, not both.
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
                description: A header with neither value nor text has a null value.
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
      properties: {offset: {$ref: "#/components/schemas/Number"}, count: {$ref: "#/components/schemas/Number"}}
    Changed:
      type: object
      required: [partitions, changed]
      properties:
        partitions: {$ref: "#/components/schemas/Number"}
        changed: {$ref: "#/components/schemas/Number"}
    Topics:
      type: object
      required: [count, topics]
      properties:
        count: {$ref: "#/components/schemas/Number"}
        topics: {type: array, items: {$ref: "#/components/schemas/Topic"}}
        withheld: {$ref: "#/components/schemas/Withheld"}
    Topic:
      type: object
      description: The totals of its partitions, including the records that compaction has kept. The retention shows their highest limits. Lists omit logs and groups.
      required: [name, partitions, records, appended, bytes, retention, mixed_retention]
      properties:
        name: {type: string}
        withheld: {$ref: "#/components/schemas/Withheld"}
        partitions: {$ref: "#/components/schemas/Number"}
        records: {$ref: "#/components/schemas/Number"}
        appended: {$ref: "#/components/schemas/Number"}
        bytes: {$ref: "#/components/schemas/Number"}
        retention: {$ref: "#/components/schemas/Retention"}
        mixed_retention: {type: boolean}
        compact: {type: boolean, description: True if set in every partition. This and the next three fields are absent in the same cases as for a log.}
        expire_keys: {type: boolean, description: True if set in every partition.}
        kept_records: {$ref: "#/components/schemas/Number"}
        kept_bytes: {$ref: "#/components/schemas/Number"}
        mixed_compaction: {type: boolean, description: Present if the partitions differ in compact or expire_keys.}
        settings:
          type: array
          description: The settings stored by Kafka clients. Absent in lists or if there are none.
          items:
            type: object
            required: [name, value, effect]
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
      properties:
        count: {$ref: "#/components/schemas/Number"}
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
        withheld: {$ref: "#/components/schemas/Withheld"}
    Group:
      type: object
      description: The readers with the same name in a topic's partitions. Lists omit members and offsets. state and member_count describe only Kafka consumers.
      required: [topic, name, lag, partitions, failing, paused, kafka, state, member_count]
      properties:
        topic: {type: string}
        name: {type: string}
        lag: {$ref: "#/components/schemas/Number"}
        partitions: {$ref: "#/components/schemas/Number"}
        failing: {$ref: "#/components/schemas/Number"}
        paused: {$ref: "#/components/schemas/Number"}
        kafka: {type: boolean, description: False for a plain reader or work queue.}
        state: {type: string, enum: [stable, rebalancing, empty, unknown], description: "A group that could not be stored looks empty, and a follower without --kafka shows unknown."}
        member_count: {$ref: "#/components/schemas/Number"}
        workers: {type: integer, minimum: 0, description: The number of workers in a non-Kafka group. Only the leader reports it.}
        members: {type: array, items: {$ref: "#/components/schemas/GroupMember"}}
        offsets: {type: array, items: {$ref: "#/components/schemas/GroupOffset"}}
    GroupMember:
      type: object
      description: In its strings, %XX stands for a percent sign, a double quote, a backslash, or a byte that is not printable ASCII.
      required: [id, client_id, host, partitions]
      properties:
        id: {type: string}
        client_id: {type: string}
        host: {type: string}
        partitions: {type: array, items: {$ref: "#/components/schemas/Number"}}
    GroupOffset:
      type: object
      description: The offset is null where the group has no reader.
      required: [partition, log, next_offset, offset, lag]
      properties:
        partition: {$ref: "#/components/schemas/Number"}
        log: {type: string}
        next_offset: {$ref: "#/components/schemas/Number"}
        offset: {type: integer, format: int64, minimum: 0, nullable: true}
        lag: {$ref: "#/components/schemas/Number"}
    Note: {type: string, description: Says that the request affected only one partition of a topic.}
    Nothing: {type: object, properties: {note: {$ref: "#/components/schemas/Note"}}}
    Trimmed: {type: object, required: [first_offset], properties: {note: {$ref: "#/components/schemas/Note"}, first_offset: {$ref: "#/components/schemas/Number"}}}
    Retention:
      type: object
      required: [bytes, seconds]
      properties: {bytes: {$ref: "#/components/schemas/Number"}, seconds: {$ref: "#/components/schemas/Number"}, cap: {$ref: "#/components/schemas/Cap"}}
    Cap:
      type: integer
      minimum: 0
      description: The size in bytes at which the log refuses appends. A response omits this field if the log has no cap. In a request, omit it to keep the cap, or send 0 to remove the cap.
    Compression: {type: string, enum: [zstd, none]}
    IdWindow: {type: string, example: 5m, description: "A duration from 5m to 1d, or off. A request can also say on."}
    Retained:
      type: object
      required: [bytes, seconds]
      properties:
        bytes: {$ref: "#/components/schemas/Number"}
        seconds: {$ref: "#/components/schemas/Number"}
        cap: {$ref: "#/components/schemas/Cap"}
        lifted: {$ref: "#/components/schemas/Lifted"}
        note: {$ref: "#/components/schemas/Note"}
    Lifted:
      type: array
      description: The settings that returned to their defaults, named as in the text form. Absent if there are none.
      items: {type: string, enum: [bytes, age, in_flight, timeout, retry, delay, attempts, dead_letter]}
    Log:
      type: object
      description: Any right on the log is enough to see it. The response to creating a log has only name and id.
      required: [name, id]
      properties:
        name: {type: string}
        id: {$ref: "#/components/schemas/Number"}
        first_offset: {$ref: "#/components/schemas/Number"}
        next_offset: {$ref: "#/components/schemas/Number"}
        bytes: {$ref: "#/components/schemas/Number"}
        retention: {$ref: "#/components/schemas/Retention"}
        compact: {type: boolean, description: This and the next three fields are absent if both flags are off and nothing was compacted.}
        expire_keys: {type: boolean}
        kept_records: {type: integer, format: int64, minimum: 0, description: The number of records before first_offset that compaction has kept. /records and /tail do not return them.}
        kept_bytes: {type: integer, format: int64, minimum: 0, description: "The size of their values, which is not included in bytes."}
        start_offset: {type: integer, format: int64, minimum: 0, description: "Where the compacted offsets begin, if there are any."}
        readers:
          type: object
          description: Present if the log has readers, and the client may read or administer it, or observe the cluster.
          required: [count, max_lag, slowest, failing, paused]
          properties:
            count: {type: integer, minimum: 1}
            max_lag: {$ref: "#/components/schemas/Number"}
            slowest: {type: string, description: The name of a reader with that lag.}
            failing: {type: integer, minimum: 0, description: "The number of failed, unfinished jobs across all its readers."}
            paused: {type: integer, minimum: 0, description: How many of its readers are paused.}
        withheld: {$ref: "#/components/schemas/Withheld"}
    Withheld:
      type: array
      description: The fields of this object that are null, absent, empty or incomplete because the client lacks a right. Absent if there are none.
      items: {type: string}
    Pass:
      type: object
      required: [done, cut, kept_records, kept_bytes]
      properties:
        done: {type: boolean}
        cut: {type: integer, format: int64, minimum: 0, description: The compaction covers the records before this offset.}
        below: {type: integer, format: int64, minimum: 0, description: "With 202: the value for ?below= when you repeat the request."}
        warning: {type: string, description: The setting whole_parts has stopped the compaction early.}
        kept_records: {$ref: "#/components/schemas/Number"}
        kept_bytes: {$ref: "#/components/schemas/Number"}
    Version:
      type: object
      required: [version]
      properties: {version: {$ref: "#/components/schemas/Number"}}
    Keys:
      type: object
      required: [count, as_of, keys]
      properties:
        count: {type: integer, minimum: 0, description: "The number of keys in the whole log, regardless of the prefix."}
        as_of: {type: integer, format: int64, minimum: 0, description: The page reflects all records below this offset.}
        next: {type: string, description: The path and query of the next page; absent on the last.}
        keys:
          type: array
          items:
            type: object
            required: [name, version, size, time, etag]
            properties:
              name: {type: string, description: Percent-encoded.}
              version: {$ref: "#/components/schemas/Number"}
              size: {$ref: "#/components/schemas/Number"}
              time: {type: string, format: date-time}
              etag: {type: string}
    Logs:
      type: object
      required: [count, logs]
      properties:
        count: {type: integer, minimum: 0, description: "The number of matching logs, regardless of the limit."}
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}}
        withheld: {$ref: "#/components/schemas/Withheld"}
    Reader:
      type: object
      required: [name, offset, lag, keep, skipped, paused, workers, in_flight, failing, dead, age_ms, waiting]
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
        excess:
          description: "Present while the reader keeps records past the retention. See docs/operate/disks.md#readers-that-keep-space."
          type: object
          required: [bytes, offset, due, urgent]
          properties:
            bytes: {type: integer, minimum: 1}
            offset: {type: integer, minimum: 0}
            due: {type: string, format: date-time, nullable: true}
            urgent: {type: boolean}
    Activity: {type: integer, minimum: 0, nullable: true, description: "Null if it is not known. See docs/reference/readers.md#activity."}
    Delivery:
      type: object
      properties:
        in_flight: {type: integer, minimum: 1, maximum: 1024, default: 1, nullable: true}
        timeout_ms: {type: integer, minimum: 0, default: 0, nullable: true, description: 0 means no timeout.}
        retry_ms: {type: integer, minimum: 0, nullable: true, description: "The pause after the first failed attempt, which then doubles. Absent or 0 means 0.1 s, doubling up to 30 s."}
        retry_most_ms: {type: integer, minimum: 0, nullable: true, description: "The longest pause. Requires retry_ms, which is also its default."}
        delay_ms: {type: integer, minimum: 0, nullable: true, description: A record is delivered only once it is this old. Absent or 0 means no delay.}
        attempts: {type: integer, minimum: 0, default: 0, nullable: true, description: 0 means no limit. Any other value requires a dead-letter log.}
        dead_letter: {type: string, nullable: true, description: "A log's name; empty if there is none, or if it is withheld."}
        withheld: {type: array, items: {type: string}, readOnly: true, description: Names dead_letter if the client has no right on that log.}
    NextOffset: {type: integer, minimum: 1, description: Present if there may be more rows. Repeat the request with this value as from.}
    Waiting:
      type: object
      required: [waiting]
      properties:
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        waiting:
          type: array
          items:
            type: object
            required: [offset, attempts, next, why, reason]
            properties:
              offset: {$ref: "#/components/schemas/Number"}
              attempts: {type: integer, minimum: 0, description: The number of failed attempts.}
              next: {type: string, format: date-time, nullable: true, description: "When it is due; null while a worker has it."}
              why: {type: string, enum: [retry, release, due]}
              reason: {type: string, description: The last reason that a worker gave; may be empty.}
    Woken:
      type: object
      required: [woken]
      properties:
        note: {type: string, description: Present if the log is one partition of a topic.}
        woken: {type: integer, minimum: 0, description: The number of jobs that were woken.}
    Failing:
      type: object
      required: [failing]
      properties:
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        failing:
          type: array
          items:
            type: object
            required: [offset, attempts, next, reason]
            properties:
              offset: {$ref: "#/components/schemas/Number"}
              attempts: {type: integer, minimum: 1, description: The number of failed attempts.}
              next: {type: string, format: date-time, nullable: true, description: The earliest time of the next attempt; null while a worker holds the job.}
              reason: {type: string, description: The reason for the last failure; empty if the leader does not know it.}
    Holders:
      type: object
      required: [holders]
      properties:
        holders:
          type: array
          items:
            type: object
            required: [offset, attempt, member, worker, pid, since]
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
      properties:
        locks:
          type: array
          items:
            type: object
            required: [name, mode, state, member, user, pid, since]
            properties:
              name: {type: string, description: The key's file name in a mount. Percent-decoding gives the key.}
              mode: {type: string, enum: [shared, exclusive, creation]}
              state: {type: string, enum: [held, waiting]}
              member: {type: string}
              user: {type: string}
              pid: {type: integer, minimum: 0, description: 0 if it is not known.}
              since: {type: string, format: date-time}
              machine: {type: string, maxLength: 64, description: "The holder's host name, as its client gave it. Absent if that is the member's own, or if the client gave none."}
        omitted: {type: integer, minimum: 0, description: "The number of locks after the first 1,024, which are not listed."}
    Readers:
      type: object
      required: [readers]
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
        seconds: {type: integer, minimum: 1, maximum: 3153600000, description: "The token's lifetime. Without it, the token never expires."}
    Token:
      type: object
      required: [name, grants]
      properties:
        name: {$ref: "#/components/schemas/TokenName"}
        grants: {$ref: "#/components/schemas/Grants"}
        created: {type: integer, format: int64, minimum: 0, description: Seconds since 1970.}
        until: {type: integer, format: int64, minimum: 0, description: The expiry time in seconds since 1970; absent if the token never expires.}
        token: {type: string, description: The secret. Present only in the response that creates the token.}
    Tokens:
      type: object
      required: [tokens]
      properties: {tokens: {type: array, items: {$ref: "#/components/schemas/Token"}}}
    Member:
      type: object
      required: [id, name, address, role, pinned, state, match, lag, version]
      properties:
        id: {$ref: "#/components/schemas/Number"}
        name: {type: string}
        address: {type: string}
        role: {type: string, enum: [voter, standby, spare]}
        pinned: {type: boolean}
        state: {type: string, enum: [leader, follower, candidate, unreachable]}
        match: {$ref: "#/components/schemas/Number"}
        lag: {$ref: "#/components/schemas/Number"}
        version: {type: string, nullable: true, description: The version in the member's last message; null if none has arrived since this member started.}
        memory_bytes: {type: integer, minimum: 1, nullable: true, description: The memory in use; null if the member is unreachable or does not report it.}
        memory_limit_bytes: {type: integer, minimum: 1, nullable: true, description: Null without a limit or if the memory is unknown.}
    Level: {type: integer, minimum: 1, nullable: true, description: Null on a spare member that does not know the format level.}
    History:
      type: object
      required: [samples]
      properties:
        samples:
          type: array
          maxItems: 150
          items:
            type: object
            required: [age_ms, span_ms]
            properties:
              age_ms: {type: integer, minimum: 0, description: The time since the sample ended.}
              span_ms: {type: integer, minimum: 1}
              records: {type: integer, minimum: 0, description: "The records committed in the cluster. Absent if this member had no leader, was catching up, or stalled for 10 seconds."}
              append_seconds: {$ref: "#/components/schemas/Latency"}
              sync_seconds: {$ref: "#/components/schemas/Latency"}
    Latency:
      type: object
      description: For appends, the time from their arrival at this member to the response. For syncs, the time that its disk took to write and sync.
      required: [median, p99]
      properties:
        median: {type: number}
        p99: {type: number}
    Members:
      type: object
      required: [members, leader, self]
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        leader: {type: string, nullable: true}
        self: {type: string, nullable: true}
    Status:
      type: object
      required: [version, health, health_text, name, id, role, state, leader, term, commit, first_offset, next_offset, bytes, started,
                 level, level_text]
      properties:
        version: {type: string}
        health:
          type: string
          enum: [ok, voter_unreachable, voter_behind, no_leader, catching_up, stalled, damaged, full, clock_far, probation,
                 behind, duplicate, stray, removed, kafka, certificate, failed,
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
        health_text: {type: string, description: A sentence that explains health.}
        level: {$ref: "#/components/schemas/Level"}
        level_text: {type: string, nullable: true, description: "Whether the level can be raised, and which features that enables; null at the highest."}
    Error:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message, advice, unknown]
          properties:
            code: {type: string, description: The errno's name.}
            message: {type: string}
            advice: {type: string}
            unknown: {type: boolean, description: "True if the outcome is unknown, so the request may still take effect."}
