// Checks what callers pass. They may have no type checker, and the server's errors do not say which request was bad.

import { hostname } from "node:os";
import { basename, isAbsolute } from "node:path";
import { inspect } from "node:util";
import { DEFAULT_LEASE, MAX_BASIC_DURATION, MAX_DURATION, MAX_HOLDERS, MAX_NOTE_BYTES, MAX_TOKEN, MIN_LEASE } from "./limits.js";
import { keysFor } from "./names.js";
import type { ClientOptions, Keys, LockOptions } from "./options.js";
import { escapeUnprintable } from "./quoting.js";
import { cutToBytes, Level, type Terms } from "./wire.js";

/** The checked arguments of an acquire. */
export interface Wish extends Terms {
  readonly wait: number;
  readonly atLeast: number;
  readonly signal: AbortSignal | undefined;
  readonly needs: Level;
  readonly renews: boolean;
  /** 0 if the work is not told to stop before the lock ends. */
  readonly stopBefore: number;
  /** The lock is for `withLock`, and not for a handle. */
  readonly isBlock: boolean;
}

/** For each option, the results of `typeof` that it may have. */
type Types<Options> = Record<keyof Options, readonly string[]>;

const LOCK_OPTIONS: Types<LockOptions> = {
  waitMs: ["number"],
  leaseMs: ["number"],
  signal: ["object"],
  note: ["string"],
  limit: ["number"],
  shared: ["boolean"],
  atLeastMs: ["number"],
  renew: ["boolean"],
  stopBeforeMs: ["number"],
};

const CLIENT_OPTIONS: Types<ClientOptions> = {
  secret: ["string", "object"],
  secretFile: ["string"],
  tls: ["boolean", "object"],
  caFile: ["string"],
  secretsDir: ["string"],
  logger: ["object", "function"],
  leaderTimeoutMs: ["number"],
  observer: ["function"],
};

/** Also refuses unknown names, since a misspelt `waitMs` would otherwise mean a wait without limit. */
function checkTypes(options: unknown, types: Partial<Record<string, readonly string[]>>): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`the options must be an object, not of type ${options === null ? "null" : typeof options}`);
  }
  for (const name in options) {
    const value = (options as Record<string, unknown>)[name];
    const allowed = types[name];
    if (!allowed) {
      throw new TypeError(`unknown option ${name}; there are ${Object.keys(types).join(", ")}`);
    }
    if (value === null || (value !== undefined && !allowed.includes(typeof value))) {
      throw new TypeError(`${name} must be of type ${allowed.join(" or ")}, not ${value === null ? "null" : typeof value}`);
    }
  }
}

export function checkClientOptions(options: ClientOptions): void {
  checkTypes(options, CLIENT_OPTIONS);
  if (options.secret !== undefined && options.secretFile) {
    throw new TypeError("give either secret or secretFile");
  }
  if (options.tls === false && options.caFile) {
    throw new TypeError("caFile needs TLS, but tls is false");
  }
  if (options.logger && typeof options.logger.warn !== "function") {
    throw new TypeError("logger must have a method warn");
  }
}

export function checkWish(keys: Keys, options: LockOptions, isBlock: boolean): Wish {
  checkTypes(options, LOCK_OPTIONS);
  const { waitMs = Infinity, leaseMs = DEFAULT_LEASE, atLeastMs = 0, limit = 1, shared, signal, note, renew = true, stopBeforeMs } = options;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_HOLDERS) {
    throw new RangeError(`limit must be a whole number from 1 to ${MAX_HOLDERS}, not ${limit}`);
  }
  if (shared && options.limit !== undefined) {
    throw new TypeError("give either shared or limit");
  }
  if (signal && typeof signal.addEventListener !== "function") {
    throw new TypeError("signal must be an AbortSignal");
  }
  const sorted = keysFor(keys);
  const wait = checkDuration("waitMs", waitMs, 0, Infinity);
  const lease = checkDuration("leaseMs", leaseMs, MIN_LEASE);
  const atLeast = checkDuration("atLeastMs", atLeastMs, 0);
  const wholeSeconds = lease % 1000 === 0 && lease <= MAX_BASIC_DURATION && (wait === Infinity || wait % 1000 === 0);
  const basic = wholeSeconds && sorted.length === 1 && limit === 1 && !shared;
  const needs = atLeast > 0 ? Level.Detailed : basic ? Level.Basic : Level.Extended;
  const stopBefore = stopBeforeMs === undefined ? 0 : checkStopBefore(stopBeforeMs, lease, renew);
  const followsLimit = renew && options.leaseMs === undefined;
  return {
    keys: sorted,
    lease,
    lowestLimit: followsLimit ? Math.max(MIN_LEASE, 2 * stopBefore) : undefined,
    limit: shared ? 0 : limit,
    note: note === undefined ? defaultNote() : note && cleanNote(note),
    wait,
    atLeast,
    signal,
    needs,
    renews: renew,
    stopBefore,
    isBlock,
  };
}

function checkStopBefore(value: number, lease: number, renews: boolean): number {
  const stopBefore = checkDuration("stopBeforeMs", value, 0);
  if (renews && value > lease / 2) {
    throw new RangeError(`stopBeforeMs must be at most half of leaseMs (${lease}), to leave time for renewals, not ${value}`);
  }
  if (stopBefore >= lease) {
    throw new RangeError(`stopBeforeMs must be less than leaseMs (${lease}), not ${value}`);
  }
  return stopBefore;
}

/** Returns the duration, rounded up to a millisecond. */
export function checkDuration(name: string, value: unknown, min: number, max = MAX_DURATION): number {
  if (typeof value !== "number") {
    throw new TypeError(`${name} must be a number of milliseconds, not ${inspect(value)}`);
  }
  if (!(value >= min && value <= max)) {
    throw new RangeError(`${name} must be from ${min} to ${max}, not ${value}`);
  }
  return Math.ceil(value);
}

export function checkToken(token: unknown): bigint {
  if (typeof token !== "bigint") {
    throw new TypeError(`a token must be a bigint, not ${escapeUnprintable(inspect(token))}; convert its text with BigInt()`);
  }
  if (token < 1n || token > MAX_TOKEN) {
    throw new RangeError(`a token must be from 1 to ${MAX_TOKEN}, not ${token}`);
  }
  return token;
}

/** The pid is kept with it, because a startup snapshot carries this into other processes. */
let described = { pid: 0, note: "" };

function defaultNote(): string {
  if (described.pid !== process.pid) {
    // Node makes the path of a script absolute. Under `node -e` this is an argument, which others must not see.
    const script = process.argv[1] ?? "";
    described = { pid: process.pid, note: cleanNote(`${isAbsolute(script) ? basename(script) : "node"}@${hostname()} pid ${process.pid}`) };
  }
  return described.note;
}

/** Returns what a server accepts of a note. */
function cleanNote(note: string): string {
  return cutToBytes(note.slice(0, MAX_NOTE_BYTES + 1).replace(/\p{Control}/gu, " "), MAX_NOTE_BYTES);
}
