// A server announces its limit on leases in the handshake, and refuses a longer request as "busy" or "not held". The client does
// not refuse such a request by itself, because members may have different limits, and only the leader's counts. It uses the
// limit to explain the refusal, which only a leader gives. Only a default lease that renews itself follows the limit: see `leaseOn`.

import { LeaseTooLongError } from "./errors.js";
import { DEFAULT_LEASE } from "./limits.js";
import { leaseOn, type Request } from "./request.js";

/** Returns the error for a request whose latest try has asked for more than its server allows, and otherwise undefined. */
export function exceededLimit(request: Request): LeaseTooLongError | undefined {
  const { operation, terms, delay, connection } = request;
  if (!connection) {
    return undefined;
  }
  const limit = connection.maxLease;
  const { atLeast = 0 } = terms;
  const lease = operation === "renew" ? request.lease : leaseOn(connection, terms);
  if (operation === "release later" && delay > limit) {
    return delayTooLong(delay, limit);
  }
  if ((operation === "acquire" || operation === "renew" || operation === "renew by ID") && lease > limit) {
    return new LeaseTooLongError(lease, limit, lease === DEFAULT_LEASE ? "the default lease of" : undefined);
  }
  if (operation === "acquire" && atLeast > limit) {
    return new LeaseTooLongError(atLeast, limit, "keeping the key for at least");
  }
  return undefined;
}

export function delayTooLong(delay: number, limit: number): LeaseTooLongError {
  return new LeaseTooLongError(delay, limit, "the delay of");
}

export function throwIfTooLong(refused: Request): void {
  const tooLong = exceededLimit(refused);
  if (tooLong) {
    throw tooLong;
  }
}
