/** A ShedLock provider. Start with {@link ticketlock.shedlock.TicketLockProvider}. */
package ticketlock.shedlock;
