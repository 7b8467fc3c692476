// A client of clog, the replicated commit log, over HTTP. docs/reference/packages.md in clog's manual describes it.
//
//   index.js     Client: appending, reading and keys      members.js   requests, and which of them to repeat
//   worker.js    runs a handler                           leases.js    a thread that takes jobs and keeps their leases
//   records.js   records, and their JSON                  errors.js    errors, and a handler's choices
import type {SecureContextOptions} from 'node:tls';

/** Text is stored as UTF-8. */
export type Data = Uint8Array | string;

export interface ClientOptions {
  /** The members' `https://HOST:PORT`. By default CLOG_URLS, which separates them by commas. */
  urls?: string | readonly string[];
  /** By default CLOG_CA_FILE, or else the CAs that Node trusts. */
  caFile?: string;
  /** By default CLOG_TOKEN_FILE. It is read for each request. */
  tokenFile?: string;
  /** The token itself, in place of a file. */
  token?: string;
  /** Further settings of TLS, such as a client's `cert` and `key`. */
  tls?: SecureContextOptions;
  /** For how long a call tries the members in turn; by default two minutes. */
  timeoutMs?: number;
  /** Gets the failures that the client works around. By default they go to stderr. */
  onWarning?: (message: string, cause?: unknown) => void;
}

export interface Attributes {
  key?: Data | null;
  headers?: {readonly [name: string]: Data | null} | Iterable<readonly [Data, Data | null]>;
  /** When workers may get the record, such as `'10m'`. */
  due?: string | Date;
}

/** A record to append. The value null makes a tombstone. */
export interface Message extends Attributes {
  value: Data | null;
}

export interface AppendOptions {
  /** By default a random one. Pass your own to make a repeat safe after a crash of this program. */
  id?: string;
  /** Also retries an unknown outcome while ids are off, and waits at a full disk or cap. */
  atLeastOnce?: boolean;
}

export interface LogRecord {
  offset: number;
  value: Buffer | null;
  key: Buffer | null;
  /** Names may repeat. One that is not text is a Buffer. */
  headers: [name: string | Buffer, value: Buffer | null][];
  /** The time of the append. */
  time: Date;
  producerTime: Date | null;
}

export interface Job extends LogRecord {
  /** Counts from 1. */
  attempt: number;
  /** Aborts when the handler exceeds `limitMs`. */
  signal: AbortSignal;
}

/** A key's current record. */
export interface Entry extends LogRecord {
  /** Identifies this version in a condition. */
  tag: string;
}

export interface ReadOptions {
  /** The first offset. Without it or `since`, the read begins at the oldest record. */
  start?: number;
  /** A time, such as `'1h'` or `'now'`. */
  since?: string | Date;
  /** Waits for more records, through any outage. Otherwise the read ends at those that existed when it began. */
  follow?: boolean;
  /** Ends the read, which then throws the signal's reason. */
  signal?: AbortSignal;
}

export interface Condition {
  /** The key must have this tag. If the property is null or undefined, the key must not exist. */
  ifTag?: string | null | undefined;
}

export interface WorkOptions {
  /** How many handlers run at once; by default 1. */
  jobs?: number;
  /** A handler that takes longer has failed its attempt; by default an hour. */
  limitMs?: number;
  /** Stops the worker, in place of SIGTERM and SIGINT. */
  signal?: AbortSignal;
}

/** A client of one cluster. Its calls fail with Refused or UnknownOutcome. */
export class Client {
  constructor(options?: ClientOptions);
  /** For how many seconds its id protected the last append: 0 if ids were off, null before the first. */
  readonly idWindow: number | null;
  /** Appends a record once, and gives its offset when a majority has it on disk. Concurrent appends have no order. */
  append(log: string, value: Data | null, options?: Attributes & AppendOptions): Promise<number>;
  /** Appends all records or none, at consecutive offsets, and gives the first. */
  appendBatch(log: string, messages: Iterable<Message | Data>, options?: AppendOptions): Promise<number>;
  /** Throws Refused with TRIMMED, LOG_REMOVED or OTHER_CLUSTER rather than skip a record. */
  read(log: string, options?: ReadOptions): AsyncGenerator<LogRecord, void, undefined>;
  /** Gives the key's latest value in a compacted log, or null if there is no such key. */
  get(log: string, key: Data): Promise<Entry | null>;
  /** Sets a key, and gives its new tag. A condition that fails is Refused with VERSION_MISMATCH or NO_SUCH_KEY. */
  put(log: string, key: Data, value: Data, condition?: Condition): Promise<string>;
  /** Removes a key, if it exists. */
  delete(log: string, key: Data, condition?: Condition): Promise<void>;
  /**
   * Calls the handler for the jobs of the queue `LOG/READER`, through any outage. A job is done when the handler's
   * result resolves. An error is a failed attempt; see also Retry and DeadLetter. After a stop, the worker finishes its
   * jobs and resolves.
   */
  work(queue: string, handler: (job: Job) => unknown, options?: WorkOptions): Promise<void>;
}

/** A request has failed. */
export class ClogError extends Error {
  constructor(message: string, code?: string, status?: number, options?: ErrorOptions);
  /** The refusal's name, such as `NO_SUCH_LOG`. It is empty if a proxy has answered. */
  code: string;
  /** The status of HTTP, or 0 without an answer. */
  status: number;
  /** The id of a failed append. */
  id?: string | undefined;
}

/** Nothing has changed, so the request is safe to send again. */
export class Refused extends ClogError {}

/** The change may have taken effect, or may still do so. */
export class UnknownOutcome extends ClogError {}

/** Thrown by a handler: the attempt has failed, and the job comes again after `afterMs`. */
export class Retry extends Error {
  constructor(reason?: string, options?: {afterMs?: number});
}

/** Thrown by a handler: the job goes to the queue's dead-letter log now. Without one, the attempt has failed. */
export class DeadLetter extends Error {}
