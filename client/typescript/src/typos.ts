// Recognises pools and holder IDs that are legal, but were probably mistyped. All clients have the rule of internal/typos.

import { escapeUnit, quote } from "./quoting.js";

const INVISIBLE = /[\p{Control}\u00a0\u200b\u2028\u2029\u2060\ufeff]|^ | $/gu;
/** Most names need no closer look. */
const PLAIN = /^[\w/.:-]+$/;
const SHORT_ESCAPES: Partial<Record<string, string>> = { "\t": "\\t", "\n": "\\n", "\r": "\\r" };

/** Returns a warning about the first of a pool's names that looks mistyped. */
export function typoInPool(names: readonly string[]): string | undefined {
  for (const name of names) {
    if (PLAIN.test(name)) {
      continue;
    }
    const problem = problemOf(name, names.length === 1);
    if (problem) {
      return `the pool may be mistyped: ${quote(name)} counts as a device of its own, because ${problem}`;
    }
  }
  return undefined;
}

function problemOf(name: string, isOnlyName: boolean): string | undefined {
  if (name.search(INVISIBLE) >= 0) {
    return "invisible characters are part of a name";
  }
  if (name.includes(",")) {
    return "a comma does not separate names";
  }
  if (name.includes("*")) {
    return "* is not a wildcard";
  }
  return isOnlyName && name.includes(" ") ? "a space does not separate names" : undefined;
}

/** Returns a warning if the ID looks mistyped. */
export function typoInHolderId(id: string): string | undefined {
  if (id.search(INVISIBLE) < 0) {
    return undefined;
  }
  return `the holder ID may be mistyped: ${quote(id)} counts as a holder of its own, because invisible characters are part of an ID`;
}

/** Returns an ID's default note. Without escapes for invisible characters, listings would show two holders alike. */
export function noteFor(id: string): string {
  return id.replace(INVISIBLE, (character) => SHORT_ESCAPES[character] ?? escapeUnit(character));
}
