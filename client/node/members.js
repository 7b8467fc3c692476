// Sends a request to the members in turn. Only this file decides whether to try again:
//
// 1. A temporary refusal is repeated, and so is a request that was never sent.
// 2. An unknown outcome is repeated only as the request's `repeat` allows. From then on every failure is an unknown
//    outcome, since the earlier try may still take effect.
// 3. A wrong token or CA fails at once, unless the token was replaced during the try. Once the credentials have worked,
//    they get time to be replaced.
import {readFileSync} from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import {text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';
import {createSecureContext} from 'node:tls';
import {ClogError, Refused, UnknownOutcome} from './errors.js';

/**
 * @typedef {object} Settings  They must be plain data, because a worker's thread gets a copy.
 * @property {readonly string[]} urls
 * @property {import('node:tls').SecureContextOptions} tls
 * @property {string} [token]
 * @property {string} [tokenFile]
 * @property {number} timeoutMs
 *
 * @typedef {object} Request
 * @property {string} method
 * @property {string} path
 * @property {Buffer} [body]
 * @property {Record<string, string>} [headers]
 * @property {'never' | 'with id' | 'always'} [repeat]  Whether to repeat it after an unknown outcome. 'with id' does
 *     so within the window, and with the same token, because an id belongs to a principal.
 * @property {number} [waitMs]
 * @property {boolean} [waitsForSpace]
 * @property {boolean} [streams]  The caller reads the body, with `lines`.
 * @property {AbortSignal} [signal]
 * @property {number} [timeoutMs]  By default the client's.
 * @property {(spentMs: number) => boolean} [givesUp]  Takes the place of the timeout.
 *
 * @typedef {{member: Member, response: http.IncomingMessage, body: string}} Answer
 */

export const WAIT_MS = 5000; // for a sign of life, before a request that is safe to repeat moves on
export const VERDICT_WAIT_MS = 15_000; // for other requests; a member itself gives up after 10 s
export const PAUSE_MS = 500; // between rounds, on average
const LATER_WAIT_FACTOR = 2; // after the first round, for slow links. With more, a hung member could cost a lease
const ID_MS = 240_000; // for which an id is repeated; the shortest window is five minutes
const TOKEN_GRACE_MS = 10_000;
const IDLE_MS = 50_000; // for which a connection is kept; load balancers drop it after 60 s
const BODY_RATE = 64 << 10; // the slowest upload that a member accepts, in bytes a second
const BODY_SIZE_MAX = 12 << 20; // a member would hang up on a far larger body, which looks like an unknown outcome
const LINE_SIZE_MAX = 4 << 20; // above the JSON of any record
/** @type {Record<string, string>} */
const UNSENT = {
  ENOTFOUND: 'HOST_NOT_FOUND', EAI_AGAIN: 'HOST_NOT_FOUND', ETIMEDOUT: 'CONNECT_TIMED_OUT', EPROTO: 'PEER_LACKS_TLS',
  ECONNREFUSED: 'CONNECTION_REFUSED', ECONNRESET: 'CONNECTION_REFUSED',
};

/**
 * Destroys a request that hears nothing for waitMs. The time in which the program reads nothing does not count.
 * @param {http.ClientRequest} request @param {number} waitMs
 */
function watch(request, waitMs) {
  /** @type {http.IncomingMessage | undefined} */
  let response;
  let heard = 0;
  // After the event loop was blocked, timers fire before sockets are read. Hence setImmediate.
  const timer = setTimeout(() => setImmediate(() => {
    const bytesRead = request.socket?.bytesRead ?? 0;
    if (request.destroyed) return;
    if (bytesRead > heard || response?.readableLength) timer.refresh();
    else (response ?? request).destroy(Object.assign(new Error('timed out'), {code: 'ETIMEDOUT'}));
    heard = bytesRead;
  }), waitMs);
  request.on('socket', socket => { heard = socket.bytesRead; }).on('response', answer => { response = answer; });
  request.on('close', () => clearTimeout(timer));
}

class Member {
  /** Its last failure, so that an outage is logged once. */
  reported = '';

  /** @param {string} url @param {import('node:tls').SecureContext} secureContext */
  constructor(url, secureContext) {
    if (!/^https?:\/\/[^/?#@\s]+\/?$/.test(url) || !URL.canParse(url)) {
      throw new TypeError(`invalid URL '${url}': expected https://HOST:PORT`);
    }
    this.url = url;
    this.protocol = url.startsWith('https:') ? https : http;
    this.agent = new this.protocol.Agent({keepAlive: true, timeout: IDLE_MS, secureContext});
  }

  /** One try. @param {Request} request @param {string | undefined} token @param {number} waitMs */
  async ask({method, path, body, headers, streams, signal}, token, waitMs) {
    const changes = method !== 'GET';
    const outgoing = this.protocol.request(this.url, {
      method, path, signal, agent: this.agent,
      headers: token ? {...headers, Authorization: `Bearer ${token}`} : headers,
    });
    watch(outgoing, waitMs + 1000 * (body?.length ?? 0) / BODY_RATE);
    let sent = false, response, answer = '';
    outgoing.on('socket', socket => {
      sent = !socket.connecting;
      if (!sent) socket.once(this.protocol === https ? 'secureConnect' : 'connect', () => { sent = true; });
    });
    try {
      response = /** @type {http.IncomingMessage} */ (
        await new Promise((resolve, reject) => outgoing.on('response', resolve).on('error', reject).end(body)));
      if (!streams || response.statusCode !== 200) answer = await text(response);
    } catch (cause) {
      signal?.throwIfAborted();
      const socket = /** @type {import('node:tls').TLSSocket | null} */ (outgoing.socket);
      throw this.lost(cause, sent, changes, Boolean(socket?.authorizationError));
    }
    if (!changes && response.headers['clog-unconfirmed']) {
      response.destroy();
      throw new Refused(`${this.url}: no leader has confirmed the answer`, 'NO_LEADER', 503);
    }
    if (Number(response.statusCode) >= 300) throw this.refusal(response, answer, changes);
    return {member: this, response, body: answer};
  }

  /** @param {unknown} cause @param {boolean} sent @param {boolean} changes */
  lost(cause, sent, changes, untrusted = false) {
    const {code = '', message} = /** @type {NodeJS.ErrnoException} */ (cause);
    let name = code === 'ETIMEDOUT' ? 'TIMED_OUT' : 'MEMBER_FAILED';
    if (!sent) name = untrusted ? 'CERTIFICATE_UNTRUSTED' : UNSENT[code] ?? 'NO_ROUTE_TO_HOST';
    return new (sent && changes ? UnknownOutcome : Refused)(`${this.url}: ${message.trim() || code}`, name, 0, {cause});
  }

  /** @param {http.IncomingMessage} response @param {string} body @param {boolean} changes */
  refusal({statusCode, headers}, body, changes) {
    const name = String(headers['clog-refusal'] ?? '');
    let said = JSON.stringify(body.slice(0, 200)), unknown = true;
    try {
      const {error} = JSON.parse(body);
      unknown = error.unknown !== false;
      if (name) said = `${error.message} (${name}); ${error.advice}`;
    } catch { /* from a proxy */ }
    return new (unknown && changes ? UnknownOutcome : Refused)(`${this.url}: ${statusCode} ${said}`, name, statusCode);
  }
}

export class Members {
  /** A request has succeeded. */
  proven = false;

  /** @param {Settings} settings @param {(message: string, cause?: unknown) => void} warn */
  constructor(settings, warn) {
    const context = createSecureContext(settings.tls);
    this.settings = settings;
    this.warn = warn;
    this.all = settings.urls.map(url => new Member(url, context));
    this.current = this.all[0];
    const plain = settings.urls.find(url => !/^(https:|http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:|\/|$))/.test(url));
    if (plain && (settings.token ?? settings.tokenFile)) {
      throw new TypeError(`invalid URL '${plain}': a token for another machine needs https`);
    }
  }

  readToken() {
    let {token, tokenFile} = this.settings;
    try {
      token ??= tokenFile && readFileSync(tokenFile, 'utf8');
    } catch (cause) {
      throw new Refused(`cannot read the token: ${/** @type {Error} */ (cause).message}`, 'NO_CREDENTIALS', 0, {cause});
    }
    if (token !== undefined && !/^[!-~]+$/.test(token.trim())) {
      throw new Refused('invalid token: expected a single word of ASCII', 'NO_CREDENTIALS');
    }
    return token?.trim();
  }

  /** @param {string | undefined} token */
  isReplaced(token) {
    try {
      return this.readToken() !== token;
    } catch {
      return false;
    }
  }

  /** Lets later requests begin at the next member. @param {Member} member @param {ClogError} error */
  failed(member, error) {
    if (this.current === member) this.current = this.all[(this.all.indexOf(member) + 1) % this.all.length];
    if (member.reported !== `${error.code} ${error.status}`) this.warn(error.message);
    member.reported = `${error.code} ${error.status}`;
  }

  /** @param {ClogError} error @param {Request} request @param {number} tries */
  isTemporary({code, status}, {waitsForSpace = false}, tries) {
    // Perhaps only this member has the fault.
    if (code === 'CERTIFICATE_UNTRUSTED' || code === 'PEER_LACKS_TLS') return this.proven || tries < this.all.length;
    return status === 507 ? waitsForSpace : [0, 408, 429].includes(status) || status >= 500;
  }

  /** @param {Request} request @returns {Promise<Answer>} */
  async call(request) {
    const {repeat = 'always', waitMs = WAIT_MS, signal, timeoutMs = this.settings.timeoutMs} = request;
    const {givesUp = spentMs => spentMs > timeoutMs} = request;
    const count = this.all.length, waitMaxMs = request.givesUp ? Infinity : timeoutMs;
    if (request.body && request.body.length > BODY_SIZE_MAX) {
      throw new Refused(`the request is too large (at most ${BODY_SIZE_MAX} bytes)`, 'TOO_LARGE');
    }
    const began = performance.now(), first = this.all.indexOf(this.current);
    const beganAt = Date.now(); // this clock also counts while the machine is suspended
    let token, denied, doubt, error;
    for (let tries = 1; ; tries++) {
      const member = this.all[(first + tries - 1) % count];
      const factor = tries > count ? LATER_WAIT_FACTOR : 1, bound = doubt && repeat === 'with id';
      try {
        if (!bound) token = this.readToken();
        const answer = await member.ask(request, token, Math.min(waitMs * factor, waitMaxMs));
        this.proven = true;
        member.reported = '';
        return answer;
      } catch (caught) {
        if (!(caught instanceof ClogError)) throw caught;
        error = caught;
      }
      denied = error.status === 401 || error.code === 'NO_CREDENTIALS' ? denied ?? performance.now() : undefined;
      const again = denied === undefined ? this.isTemporary(error, request, tries)
        : !bound && (this.isReplaced(token) || (this.proven && performance.now() - denied < TOKEN_GRACE_MS));
      if (again) this.failed(member, error);
      if (error instanceof UnknownOutcome) doubt ??= error;
      if (!again || (doubt && repeat === 'never')) break;
      if (tries % count === 0) await sleep(PAUSE_MS * (0.5 + Math.random()));
      signal?.throwIfAborted();
      const spentMs = performance.now() - began;
      if (givesUp(spentMs) || (doubt && repeat === 'with id' && Math.max(spentMs, Date.now() - beganAt) > ID_MS)) break;
    }
    if (!doubt) throw error;
    throw new UnknownOutcome(`the outcome is unknown: ${error.message}`, error.code, error.status, {cause: doubt});
  }
}

/** Yields the whole lines of a stream, and throws a ClogError if it breaks or falls silent. @param {Answer} answer */
export async function* lines({member, response}) {
  let rest = '';
  try {
    for await (const chunk of response.setEncoding('utf8')) {
      const parts = /** @type {string} */ (chunk).split('\n');
      parts[0] = rest + parts[0];
      rest = parts.pop() ?? '';
      if (rest.length > LINE_SIZE_MAX) throw new Error('a line of the answer is too long');
      yield parts;
    }
  } catch (cause) {
    throw member.lost(cause, true, false);
  }
}
