package ticketlock;

import java.util.function.Consumer;
import java.util.function.Function;

/**
 * What a client applies to all its calls.
 *
 * @param leaderTimeout how long a caller waits for a leader's answer, beyond its wait for a key, in nanoseconds
 * @param observer the application's, or null
 * @param grantWatcher see Client.Builder, or null
 * @param note for the acquires that have none of their own
 */
record Settings(long leaderTimeout, Consumer<LockEvent> observer, Function<Held, Runnable> grantWatcher, byte[] note) {
}
