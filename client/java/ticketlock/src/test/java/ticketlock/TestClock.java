package ticketlock;

/** Both clocks stand still until the test moves them, so a slow machine changes nothing. */
final class TestClock extends Clock {
    volatile long now = 1;
    volatile long wall = 1;
    volatile Runnable onReading = () -> { };

    @Override
    long now() {
        onReading.run();
        return now;
    }

    @Override
    long wall() {
        return wall;
    }

    /** Closes a client while time passes, because it may be waiting for answers that the test never gives. */
    void close(Client client) throws Exception {
        Caller<Void> closing = Caller.running(client::close);
        while (closing.thread.isAlive()) {
            now += Limits.SECOND;
            closing.thread.join(20);
        }
        closing.get();
    }
}
