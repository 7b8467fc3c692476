// Records, and their JSON (docs/reference/attributes.md).
/** @import {Data, LogRecord, Message} from './clog.d.ts' */

/** Copies the bytes, because a retry must send the same. @param {Data} data */
export function toBytes(data) {
  if (typeof data === 'string' || data instanceof Uint8Array) return Buffer.from(data);
  throw new TypeError(`expected a Uint8Array or a string, not ${typeof data}`);
}

/** @param {string | Date} time */
export const timeText = time => (time instanceof Date ? time.toISOString() : time);

/** @param {Data | null} data */
const toBase64 = data => (data === null ? null : toBytes(data).toString('base64'));

/** @param {string | null | undefined} text */
const fromBase64 = text => (text == null ? null : Buffer.from(text, 'base64'));

/** Returns a line of a batch. @param {Message | Data} message */
export function encode(message) {
  if (typeof message === 'string' || message instanceof Uint8Array) return `"${toBase64(message)}"\n`;
  const {value, key = null, headers = [], due, ...others} = message;
  refuseOthers(others);
  let pairs = Symbol.iterator in headers ? [...headers] : Object.entries(headers);
  if (due !== undefined) pairs = [...pairs.filter(([name]) => name !== 'clog.due'), ['clog.due', timeText(due)]];
  return JSON.stringify({
    value: toBase64(value), key: toBase64(key),
    headers: pairs.map(([name, data]) => ({name_base64: toBase64(name), value: toBase64(data)})),
  }) + '\n';
}

/** A misspelt option must not silently drop an id, a due time or a condition. @param {object} others */
export function refuseOthers(others) {
  for (const name in others) throw new TypeError(`unknown property '${name}'`);
}

/** @param {string} text @returns {LogRecord} */
export function decode(text) {
  /** @type {{offset: number, value: string | null, key?: string | null, time: string, producer_time?: string,
   *          headers?: {name?: string, name_base64: string, value: string | null}[]}} */
  const {offset, value, key, headers = [], time, producer_time: produced} = JSON.parse(text);
  return {
    offset, value: fromBase64(value), key: fromBase64(key),
    headers: headers.map(one => [one.name ?? Buffer.from(one.name_base64, 'base64'), fromBase64(one.value)]),
    time: new Date(time), producerTime: produced ? new Date(produced) : null,
  };
}
