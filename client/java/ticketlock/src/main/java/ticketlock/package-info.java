/**
 * Distributed locks with leases and fencing tokens, from a ticketd server. Begin with {@link ticketlock.Client}.
 *
 * <p>Inside, one mutex and one thread, both in {@code Loop}, serve a whole client. A caller hands a {@code Request} to the
 * {@code Router} and parks. The router sends it on the {@code Connection} to the presumed leader, and again on another one after a
 * failure. Whatever can block runs on short-lived threads of its own: name lookups, handshakes, log handlers and callbacks.
 */
package ticketlock;
