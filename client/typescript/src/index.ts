// The package is compiled once, to CommonJS. So `import` and `require` give the same classes, and `instanceof` works across them.

export { Client, type Work } from "./client.js";
export {
  AuthenticationError,
  ClientClosedError,
  type Holder,
  LockError,
  LockHeldError,
  LockLostError,
  type LossReason,
  PermissionError,
  ProtocolError,
  ServerBusyError,
  UnavailableError,
  UnsupportedError,
} from "./errors.js";
export type { Held } from "./held.js";
export type { Logger } from "./log.js";
export type { ClientOptions, Keys, LockOptions } from "./options.js";
