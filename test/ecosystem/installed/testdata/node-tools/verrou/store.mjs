import { E_LOCK_NOT_OWNED } from "@verrou/core";

/**
 * Verrou's LockStore on a ticketlock client. Verrou names a holder by an owner where the server wants a token, so the store
 * keeps the handles. It can therefore restore and force only the locks of its own process.
 */
export class TicketStore {
  #client;
  /** The owner and the handle of each key's latest lock. */
  #locks = new Map();

  constructor(client) {
    this.#client = client;
  }

  async save(key, owner, ttl) {
    const held = await this.#client.tryAcquire(key, ttl ? { leaseMs: ttl, renew: false } : {});
    if (held) {
      this.#locks.set(key, { owner, held });
    }
    return held !== null;
  }

  /** A cluster counts a holder until it has committed the expiry, but nothing is left of that holder's lease. */
  async exists(key) {
    const { holder } = await this.#client.inspect(key);
    return holder !== undefined && holder.remainingMs > 0;
  }

  async extend(key, owner, duration) {
    await this.#ownedBy(key, owner).renew(duration);
  }

  async delete(key, owner) {
    await this.#ownedBy(key, owner).release();
  }

  async forceDelete(key) {
    await this.#locks.get(key)?.held.release();
  }

  async disconnect() {
    await Promise.allSettled([...this.#locks.values()].map(({ held }) => held.release()));
  }

  #ownedBy(key, owner) {
    const lock = this.#locks.get(key);
    if (lock?.owner !== owner || !lock.held.valid) {
      throw new E_LOCK_NOT_OWNED();
    }
    return lock.held;
  }
}
