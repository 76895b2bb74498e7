// All times in this package are milliseconds. All clients have the same, and docs/internals/RECOVERY.md explains them.

export const DEFAULT_LEASE = 30_000;
export const MIN_LEASE = 50;
/** The longest lease or delay, about 49 days. As a wait on the wire, it means "no limit". */
export const MAX_DURATION = 2 ** 32 - 1;
/** A basic request counts whole seconds in 16 bits. */
export const MAX_BASIC_DURATION = 65_535_000;
export const MAX_KEY_BYTES = 128;
export const MAX_NAME_BYTES = 65_536;
export const MAX_KEYS = 16;
export const MAX_NOTE_BYTES = 120;
export const MAX_HOLDERS = 65_535;
export const MAX_TOKEN = 2n ** 64n - 1n;

/** How long a request looks for a server that answers it, beyond its wait. `leaderTimeoutMs` replaces it for callers. */
export const RETRY_TIME = 6000;
/** How long an answer may take, beyond the wait, before its connection is in doubt. */
export const ANSWER_TIME = 3000;
/** Replaces ANSWER_TIME for a very short lease, and for a leader whose successor has been announced. */
export const MIN_ANSWER_TIME = 200;
/** How far an old connection may lag behind a new one when a stalled server comes back. */
export const ANSWER_TIME_AFTER_STALL = 500;
/** How long a closing connection or client waits for answers that are under way. */
export const LINGER_TIME = 2000;

/** For the connection and its handshakes together. Servers give up on a handshake after 10 s. */
export const DIAL_TIMEOUT = 15_000;
/** Node cannot exit during a TCP connect or a name lookup. This is how long one may take that only the backlog needs. */
export const EXIT_DELAY = 1000;
/** Servers send a keep-alive after 10 s of silence, so after this time one is missing. */
export const KEEP_ALIVE_MISSED = 12_000;
/** A connection on which nothing has arrived for this long is dead. */
export const MAX_SILENCE = 25_000;
export const MAX_IDLE_TIME = 20_000;
export const MAX_BACKLOG = 100_000;
/** How many detached grants a client remembers. */
export const MAX_DETACHED = 10_000;
/** How long a call waits behind a lock of its own client before that is logged. */
export const SELF_WAIT_TIME = 10_000;

const MIN_BACKOFF = 20;
const MAX_BACKOFF = 1000;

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

/** Returns the pause after so many failures, before `jitter`. */
export function backoff(failures: number): number {
  return failures === 0 ? 0 : Math.min(MIN_BACKOFF * 2 ** (failures - 1), MAX_BACKOFF);
}

/** Returns the part of a pause that is not skipped. It keeps many clients from coming back at once. */
export function jitter(): number {
  return 0.5 + Math.random() / 2;
}

/** How hard the search for the leader tries. */
export interface Pace {
  /** From the beginning of one round to that of the next, before `jitter`. */
  readonly pause: number;
  /** How long the search waits for a dial before it moves on. */
  readonly headStart: number;
  /** How old a dial must be before its endpoint gets another. */
  readonly secondDial: number;
}

/**
 * `left` is what remains of the lease that ends first, and Infinity if no renewal waits, which gives the backlog's pace.
 * `callerRounds` is how many rounds callers have waited for, and undefined if none waits.
 */
export function pace(left: number, callerRounds: number | undefined): Pace {
  const pause = clamp(left / 10, 10, 2000);
  const secondDial = clamp(left / 3, 250, 5000);
  if (callerRounds === undefined) {
    return { pause, headStart: clamp(left / 3, 250, 3000), secondDial };
  }
  return { pause: Math.min(pause, backoff(callerRounds)), headStart: 250, secondDial: Math.min(secondDial, 2000) };
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}
