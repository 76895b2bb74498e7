import type { ServerBusyError, UnavailableError } from "./errors.js";
import type { ReplyFrame } from "./wire.js";

/** The holder of a key that has the highest token. In JSON, its token is a string. */
export interface NewestHolder {
  /** Its fencing token. */
  readonly token: bigint;
  /** What it gave as `note`; may be empty. */
  readonly note: string;
  /** The address of its connection; may be empty. */
  readonly address: string;
}

/** What a watcher knows of a key. It may have changed by the time you read it. */
export interface KeyState {
  /** Undefined if no holder is known. That need not mean that the key is `free`. */
  readonly holder: NewestHolder | undefined;
  /** How many are known to hold the key. */
  readonly holders: number;
  /** The key is known to have no holder. */
  readonly free: boolean;
  /** The work of `holder` is over, and it has released the lock with a delay. */
  readonly done: boolean;
  /** The servers may have forgotten locks, so a holder that they do not know may be at work. */
  readonly waitingPeriod: boolean;
  /** Why the state is unknown, if it is. `ServerBusyError` means that the server has no room for the watch. In JSON, it is the message. */
  readonly contactLost: UnavailableError | ServerBusyError | undefined;
}

export function stateIn({ holder, token, period }: ReplyFrame): KeyState {
  return {
    holder: holder && Object.defineProperty({ token, note: holder.note, address: holder.address }, "toJSON", { value: holderToJSON }),
    holders: holder?.count ?? 0,
    free: !holder && !period,
    done: holder?.done ?? false,
    waitingPeriod: period !== undefined,
    contactLost: undefined,
  };
}

export function lostContact(contactLost: UnavailableError | ServerBusyError): KeyState {
  const state = { holder: undefined, holders: 0, free: false, done: false, waitingPeriod: false, contactLost };
  return Object.defineProperty(state, "toJSON", { value: () => ({ ...state, contactLost: contactLost.message }) });
}

/** JSON has no bigint. */
function holderToJSON(this: NewestHolder): object {
  return { ...this, token: String(this.token) };
}
