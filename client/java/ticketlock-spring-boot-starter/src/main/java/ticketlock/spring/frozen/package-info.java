/**
 * The refresh of JPA entities behind {@link ticketlock.spring.TransactionFence#fence()}. Applications must not use this package.
 *
 * <p>This code is frozen: it stays for the programs that call {@code fence()}, and gets no more features or repairs. It rests on
 * Hibernate's private state, and cannot tell a rival's write from a program's own partial load, so each repair would uncover another case.
 * docs/SPRING.md lists its limits. {@link ticketlock.spring.TransactionFence#claim()} replaces it, and loads nothing from here.
 */
package ticketlock.spring.frozen;
