/** Locks for Spring Boot 3 and 4. Begin with {@link ticketlock.spring.TicketLock} and {@link ticketlock.spring.TransactionFence}. */
package ticketlock.spring;
