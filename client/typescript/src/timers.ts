// The timers that all clients share, in milliseconds. client/testdata/timers.txt says what each is for.

export const RETRY_TIME = 6000;
export const ANSWER_TIME = 3000;
export const ANSWER_TIME_MIN = 200;
export const ANSWER_TIME_AFTER_STALL = 500;
export const ASK_AFTER = 1000;
export const FIXED_LEASE_WAIT_MAX = 250;
export const PERIOD_PAUSE_MIN = 100;
export const PERIOD_PAUSE_MAX = 5000;
export const WATCH_WAIT = 10_000;
export const WATCH_PAUSE = 1000;

export const BACKOFF_MIN = 20;
export const BACKOFF_MAX = 1000;
export const DIAL_HEAD_START = 250;
export const SECOND_DIAL_TIME = 2000;
export const PAUSE_MIN = 10;
export const PATIENT_PAUSE_MAX = 2000;
export const PATIENT_HEAD_START_MAX = 3000;
export const PATIENT_SECOND_DIAL_MAX = 5000;
export const QUIET_SEARCH_TIME = 5000;

export const LOOKUP_PATIENCE = 50;
export const LOOKUP_LIFE = 250;

export const DIAL_LIMIT = 15_000;
export const HANDSHAKE_STALL_MIN = 5000;
export const KEEP_ALIVE_MISSED = 12_000;
export const SILENCE_LIMIT = 25_000;
export const IDLE_TIME = 20_000;

export const FIRST_SPARE_DELAY = 100;
export const SPARE_DELAY_MIN = 1000;
export const SPARE_DELAY_MAX = 5000;
export const FURTHER_SPARE_DELAY_MIN = 5000;
export const FURTHER_SPARE_DELAY_MAX = 60_000;
export const SPARE_DELAY_AFTER_REFUSAL = 60_000;
export const SPARE_LOOKUP_EVERY = 60_000;

export const RELAY_AFTER = 500;
export const ROUND_TRIP_MAX = 1000;
export const RELAY_CHECK_MIN = 15_000;
export const RELAY_CHECK_MAX = 45_000;
