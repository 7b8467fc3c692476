// The errors of a request, and those by which a handler chooses the fate of its job.

const PAUSE_MS_MAX = 9_223_372_036_854;

export class ClogError extends Error {
  /** @type {string | undefined} */
  id;

  /** @param {string} message @param {ErrorOptions} [options] */
  constructor(message, code = '', status = 0, options = undefined) {
    super(message, options);
    this.code = code;
    this.status = status;
  }
}

export class Refused extends ClogError {
  name = 'Refused';
}

export class UnknownOutcome extends ClogError {
  name = 'UnknownOutcome';
}

export class Retry extends Error {
  name = 'Retry';

  /** @param {string} [reason] @param {{afterMs?: number}} [options] */
  constructor(reason, {afterMs} = {}) {
    super(reason);
    this.afterMs = afterMs === undefined ? undefined : Math.round(Math.min(Math.max(afterMs, 0), PAUSE_MS_MAX));
    if (Number.isNaN(this.afterMs)) throw new TypeError('invalid afterMs: expected a number');
  }
}

export class DeadLetter extends Error {
  name = 'DeadLetter';
}
