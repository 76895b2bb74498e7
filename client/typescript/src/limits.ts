// All times in this package are milliseconds. The values are those of the Go client, and
// docs/internals/CLIENTS.md explains them.

export const DEFAULT_LEASE = 30_000;
export const MIN_LEASE = 50;
/** The longest lease or delay, about 49 days. As a wait on the wire, it means "no limit". */
export const MAX_DURATION = 2 ** 32 - 1;
export const MAX_KEY_BYTES = 128;
export const MAX_KEYS = 16;
export const MAX_NOTE_BYTES = 120;
export const MAX_HOLDERS = 65_535;

/** How long a request looks for a server that answers it, beyond its wait. */
export const RETRY_TIME = 6000;
/** How long an answer may take, beyond the wait, before its connection is in doubt. */
export const ANSWER_TIME = 3000;
/** Replaces ANSWER_TIME for a very short lease, and for a leader whose successor has been announced. */
export const MIN_ANSWER_TIME = 200;
/** How far an old connection may lag behind a new one when a stalled server comes back. */
export const ANSWER_TIME_AFTER_STALL = 500;
/** How long a closing connection or client waits for answers that are under way. */
export const LINGER_TIME = 2000;

/** For the connection and its handshakes together. */
export const DIAL_TIMEOUT = 2000;
/** How long requests wait for one dial before the next server is tried too. */
export const DIAL_HEAD_START = 250;
export const MIN_BACKOFF = 20;
export const MAX_BACKOFF = 1000;

/** Each clock is assumed to be off by at most this much. */
const DRIFT = 0.001;

/** Returns the part of a lease that clock drift cannot take away. */
export function guaranteedPart(lease: number): number {
  return (lease * (1 - DRIFT)) / (1 + DRIFT);
}

/** The renewal of a short lease gets less than ANSWER_TIME, which leaves time for a second try. */
export function renewalAnswerTime(lease: number): number {
  return Math.min(ANSWER_TIME, Math.max(lease / 3, MIN_ANSWER_TIME));
}

/** Returns the longest pause between two attempts to renew a lease. */
export function renewalPause(lease: number): number {
  return Math.min(Math.max(lease / 100, MIN_BACKOFF / 2), MAX_BACKOFF);
}

/** Returns the pause after so many failures. The jitter keeps many clients from coming back at once. */
export function backoff(failures: number): number {
  return failures === 0 ? 0 : Math.min(MIN_BACKOFF * 2 ** (failures - 1), MAX_BACKOFF) * (0.5 + Math.random() / 2);
}
