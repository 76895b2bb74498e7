// Maps names to keys, as "Names" in docs/reference/PROTOCOL.md defines it. All clients must agree, or they would not exclude each other.

import { createHash } from "node:crypto";
import { inspect } from "node:util";
import { MAX_KEY_BYTES, MAX_KEYS, MAX_NAME_BYTES } from "./limits.js";
import { escapeUnprintable, quote } from "./quoting.js";
import { cutToBytes, type Terms } from "./wire.js";

const HASH_DIGITS = 32;
const PREFIX_BYTES = MAX_KEY_BYTES - "#".length - HASH_DIGITS;
const PRINTABLE_ASCII = /^[!-~]+$/;
const FORBIDDEN_IN_KEY = /[ \r\n\p{Surrogate}]/u;

/**
 * Returns the key that a name locks, as `held.keys` and the server's listings show it. A name of at most 128 bytes without
 * spaces or line breaks is its own key. It throws `RangeError` if the name is empty, is longer than 65,536 bytes of UTF-8,
 * or contains half of a surrogate pair.
 */
export function keyFor(name: string): string {
  if (typeof name !== "string") {
    throw new TypeError(`a lock's name must be a string, not ${escapeUnprintable(inspect(name))}`);
  }
  if (name.length <= MAX_KEY_BYTES && PRINTABLE_ASCII.test(name)) {
    return name; // the usual case, in which no bytes need counting
  }
  const bytes = Buffer.byteLength(name);
  if (bytes === 0 || bytes > MAX_NAME_BYTES) {
    throw new RangeError(`a lock's name must be 1 to ${MAX_NAME_BYTES} bytes of UTF-8, not ${bytes}`);
  }
  if (bytes <= MAX_KEY_BYTES && !FORBIDDEN_IN_KEY.test(name)) {
    return name;
  }
  const prefix = cutToBytes(name, PREFIX_BYTES);
  // Half a surrogate pair has no UTF-8, so different names with one would become the same key.
  if (/\p{Surrogate}/u.test(name)) {
    throw new RangeError(`the name that begins with ${quote(prefix)} is not Unicode text: it contains half of a surrogate pair`);
  }
  return `${prefix.replace(/[ \r\n]/g, "_")}#${createHash("sha256").update(name).digest("hex").slice(0, HASH_DIGITS)}`;
}

/** Returns the form in which a holder ID is sent. It is mapped like a name. */
export function keyForHolderId(id: string): string {
  if (typeof id !== "string") {
    throw new TypeError(`the holder ID must be a string, not ${escapeUnprintable(inspect(id))}`);
  }
  const bytes = Buffer.byteLength(id);
  if (bytes === 0 || bytes > MAX_NAME_BYTES) {
    throw new RangeError(bytes === 0 ? "the holder ID is empty" : `the holder ID must be at most ${MAX_NAME_BYTES} bytes of UTF-8, not ${bytes}`);
  }
  return keyFor(id);
}

/** Returns the caller's name for each key. A key that none of the names stands for is its own name. */
export function namesFor(keys: readonly string[], names: string | readonly string[]): string[] {
  const byKey = new Map([names].flat().map((name) => [keyFor(name), name]));
  return keys.map((key) => byKey.get(key) ?? key);
}

/** Returns the distinct keys for one name or several, in the order that the server wants. */
export function keysFor(names: string | readonly string[], most: number = MAX_KEYS): Terms["keys"] {
  if (!Array.isArray(names)) {
    return [keyFor(names as string)];
  }
  const keys = [...(names as string[])].map(keyFor);
  // That is the order of bytes. JavaScript's order of UTF-16 units differs from it only for surrogates.
  const hasSurrogates = /[\ud800-\udfff]/.test(keys.join(""));
  keys.sort(hasSurrogates ? (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)) : (a, b) => (a < b ? -1 : 1));
  const distinct = keys.filter((key, i) => i === 0 || key !== keys[i - 1]);
  if (distinct.length === 0 || distinct.length > most) {
    const advice = distinct.length > 0 && most === MAX_KEYS ? "; for more, see docs/FENCING.md#lock-more-than-16-keys" : "";
    throw new RangeError(`${most > MAX_KEYS ? "a pool" : "a key set"} must have 1 to ${most} keys, not ${distinct.length}${advice}`);
  }
  return distinct as [string, ...string[]];
}
