package ticketlock;

/** The timers that all clients share, in nanoseconds. client/testdata/timers.txt says what each is for. */
final class Timers {
    static final long RETRY_TIME = 6 * Limits.SECOND;
    static final long ANSWER_TIME = 3 * Limits.SECOND;
    static final long ANSWER_TIME_MIN = 200 * Limits.MILLISECOND;
    static final long ANSWER_TIME_AFTER_STALL = 500 * Limits.MILLISECOND;
    static final long ASK_AFTER = Limits.SECOND;
    static final long FIXED_LEASE_WAIT_MAX = 250 * Limits.MILLISECOND;
    static final long PERIOD_PAUSE_MIN = 100 * Limits.MILLISECOND;
    static final long PERIOD_PAUSE_MAX = 5 * Limits.SECOND;

    static final long WATCH_WAIT = 10 * Limits.SECOND;
    static final long WATCH_PAUSE = Limits.SECOND;

    static final long BACKOFF_MIN = 20 * Limits.MILLISECOND;
    static final long BACKOFF_MAX = Limits.SECOND;
    static final long DIAL_HEAD_START = 250 * Limits.MILLISECOND;
    static final long SECOND_DIAL_TIME = 2 * Limits.SECOND;
    static final long PAUSE_MIN = 10 * Limits.MILLISECOND;
    static final long PATIENT_PAUSE_MAX = 2 * Limits.SECOND;
    static final long PATIENT_HEAD_START_MAX = 3 * Limits.SECOND;
    static final long PATIENT_SECOND_DIAL_MAX = 5 * Limits.SECOND;
    static final long QUIET_SEARCH_TIME = 5 * Limits.SECOND;

    static final long LOOKUP_PATIENCE = 50 * Limits.MILLISECOND;
    static final long LOOKUP_LIFE = 250 * Limits.MILLISECOND;

    static final long DIAL_LIMIT = 15 * Limits.SECOND;
    static final long HANDSHAKE_STALL_MIN = 5 * Limits.SECOND;
    static final long KEEP_ALIVE_MISSED = 12 * Limits.SECOND;
    static final long SILENCE_LIMIT = 25 * Limits.SECOND;
    static final long IDLE_TIME = 20 * Limits.SECOND;

    static final long FIRST_SPARE_DELAY = 100 * Limits.MILLISECOND;
    static final long SPARE_DELAY_MIN = Limits.SECOND;
    static final long SPARE_DELAY_MAX = 5 * Limits.SECOND;
    static final long FURTHER_SPARE_DELAY_MIN = 5 * Limits.SECOND;
    static final long FURTHER_SPARE_DELAY_MAX = 60 * Limits.SECOND;
    static final long SPARE_DELAY_AFTER_REFUSAL = 60 * Limits.SECOND;
    static final long SPARE_LOOKUP_EVERY = 60 * Limits.SECOND;

    static final long RELAY_AFTER = 500 * Limits.MILLISECOND;
    static final long ROUND_TRIP_MAX = Limits.SECOND;
    static final long RELAY_CHECK_MIN = 15 * Limits.SECOND;
    static final long RELAY_CHECK_MAX = 45 * Limits.SECOND;

    private Timers() {
    }
}
