// Checks what callers pass. They may have no type checker, and the server's errors do not say which request was bad.

import { inspect } from "node:util";
import { DEFAULT_LEASE, MAX_BASIC_DURATION, MAX_DURATION, MAX_HOLDERS, MAX_KEY_BYTES, MAX_KEYS, MAX_NOTE_BYTES, MIN_LEASE } from "./limits.js";
import type { ClientOptions, Keys, LockOptions } from "./options.js";
import { escapeUnprintable, quote } from "./quoting.js";
import { Level, type Terms } from "./wire.js";

/** The checked arguments of an acquire. */
export interface Wish extends Terms {
  readonly wait: number;
  readonly atLeast: number;
  readonly signal: AbortSignal | undefined;
  readonly needs: Level;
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
};

const CLIENT_OPTIONS: Types<ClientOptions> = {
  secret: ["string", "object"],
  secretFile: ["string"],
  tls: ["boolean", "object"],
  caFile: ["string"],
  secretsDir: ["string"],
  logger: ["object", "function"],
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

export function checkWish(keys: Keys, options: LockOptions): Wish {
  checkTypes(options, LOCK_OPTIONS);
  const { waitMs = Infinity, leaseMs = DEFAULT_LEASE, atLeastMs = 0, limit = 1, shared, signal, note } = options;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_HOLDERS) {
    throw new RangeError(`limit must be a whole number from 1 to ${MAX_HOLDERS}, not ${limit}`);
  }
  if (shared && options.limit !== undefined) {
    throw new TypeError("give either shared or limit");
  }
  if (signal && typeof signal.addEventListener !== "function") {
    throw new TypeError("signal must be an AbortSignal");
  }
  const sorted = checkKeys(keys);
  const wait = checkDuration("waitMs", waitMs, 0, Infinity);
  const lease = checkDuration("leaseMs", leaseMs, MIN_LEASE);
  const atLeast = checkDuration("atLeastMs", atLeastMs, 0);
  const wholeSeconds = lease % 1000 === 0 && lease <= MAX_BASIC_DURATION && (wait === Infinity || wait % 1000 === 0);
  const basic = wholeSeconds && sorted.length === 1 && limit === 1 && !shared;
  const needs = atLeast > 0 ? Level.Detailed : basic ? Level.Basic : Level.Extended;
  return { keys: sorted, lease, limit: shared ? 0 : limit, note: note ? cleanNote(note) : "", wait, atLeast, signal, needs };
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

function checkKeys(keys: unknown): Terms["keys"] {
  if (!Array.isArray(keys)) {
    return [checkKey(keys)];
  }
  // The server wants the order of bytes, which is not JavaScript's order of UTF-16 units.
  const [first, ...rest] = Array.from(keys, checkKey).sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  if (first === undefined || keys.length > MAX_KEYS) {
    throw new RangeError(`a key set must have 1 to ${MAX_KEYS} keys, not ${keys.length}`);
  }
  if (new Set(keys).size < keys.length) {
    throw new RangeError(`the keys of a set must differ: ${[first, ...rest].map(quote).join(", ")}`);
  }
  return [first, ...rest];
}

/** Half a surrogate pair has no UTF-8, so different keys with one would become the same key. */
const FORBIDDEN_IN_KEY = /[ \r\n\p{Surrogate}]/u;

function checkKey(key: unknown): string {
  if (typeof key !== "string") {
    throw new TypeError(`a key must be a string, not ${escapeUnprintable(inspect(key))}`);
  }
  if (key === "" || FORBIDDEN_IN_KEY.test(key) || Buffer.byteLength(key) > MAX_KEY_BYTES) {
    throw new RangeError(`key ${quote(key)} must be 1 to ${MAX_KEY_BYTES} bytes of UTF-8 without spaces or line breaks`);
  }
  return key;
}

/** Returns what a server accepts of a note. */
function cleanNote(note: string): string {
  const clean = note.slice(0, MAX_NOTE_BYTES + 1).replace(/\p{Control}/gu, " ");
  return clean.slice(0, new TextEncoder().encodeInto(clean, new Uint8Array(MAX_NOTE_BYTES)).read);
}
