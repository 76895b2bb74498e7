/** A throw-away server for tests: {@link ticketlock.test.LockServer}. */
package ticketlock.test;
