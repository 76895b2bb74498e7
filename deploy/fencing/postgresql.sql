-- The fence for PostgreSQL: it refuses a holder whose lock has passed to somebody else.
-- docs/FENCING.md shows how to use it. Running this file again keeps the stored tokens.

-- Never delete a row while one of the key's former holders may still be alive.
CREATE TABLE IF NOT EXISTS ticket_fences (
    key           bytea   NOT NULL, -- bytes, as in the lock server; text depends on the database's encoding
    place         integer NOT NULL, -- of a semaphore, and 0 for every other lock
    writer_token  bigint  NOT NULL, -- the highest token of any writer
    highest_token bigint  NOT NULL, -- the highest token of anybody, readers included
    PRIMARY KEY (key, place)
);

-- Call ticket_fence first in every transaction, and never in autocommit mode. It fails with
-- SQLSTATE TK001 if the token is stale. Otherwise no other holder of the key gets past it
-- until the transaction ends.
--
-- If a former holder's transaction is in the way, the function terminates that session. If it may
-- not, or cannot tell that a stalled transaction is a former holder's, it fails with SQLSTATE 55P03.
-- The 1,025th key of a transaction fails with SQLSTATE 54000.
CREATE OR REPLACE FUNCTION ticket_fence(key bytea, token bigint, place integer DEFAULT 0, shared boolean DEFAULT false)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    stall_limit CONSTANT interval := '10s';
    -- Each key takes an entry of the lock table, which all sessions share. By default it has at least 6,400.
    key_limit   CONSTANT integer := 1024;
    idle_now    CONSTANT interval := current_setting('idle_in_transaction_session_timeout');
    wait_limit  CONSTANT interval := nullif(current_setting('lock_timeout')::interval, '0');
    -- One attempt lasts longer than the default deadlock_timeout, so deadlocks are still detected.
    attempt     CONSTANT interval := least(stall_limit / 5, wait_limit);
    began       CONSTANT timestamptz := clock_timestamp();
    claim       CONSTANT text := token || ' ' || shared;
    first_claim CONSTANT text := coalesce(nullif(current_setting('ticket_fence.first_claim', true), ''), claim);
    first_label CONSTANT bigint := hashtextextended('ticket_fence.first_claim', 0);
    key_count   integer := coalesce(nullif(current_setting('ticket_fence.key_count', true), ''), '0')::integer + 1;
    last_progress timestamptz := began;
    row_lock bigint;
    label    bigint;
    blocker  record;
    obstacle text;
BEGIN
    IF (length(key) > 0 AND token > 0 AND place >= 0 AND shared IS NOT NULL) IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE =
            'ticket_fence needs a key, a token above 0 and a place of 0 or more, and no argument may be NULL';
    END IF;

    -- Readers must meet the writers in one row, whatever place the lock server gave them.
    IF shared THEN
        place := 0;
    END IF;

    -- A holder that stalls inside its transaction keeps the row locked, and so blocks the next one.
    IF idle_now = '0' OR idle_now > stall_limit THEN
        PERFORM set_config('idle_in_transaction_session_timeout', (extract(epoch FROM stall_limit) * 1000)::integer::text, true);
    END IF;

    -- Callers wait for an advisory lock that stands for the row, and not for the row itself. To catch the
    -- timeout of a write would take a subtransaction ID for each key, and more than 64 of those slow down
    -- every session. The hash includes the table, because all schemas of a database share their advisory locks.
    row_lock := hashtextextended(encode(key, 'hex'), ('ticket_fences'::regclass::oid::bigint << 32) | place);

    -- Nobody can read a token that is not committed yet, but everybody can read pg_locks. So a transaction
    -- announces its token in the IDs of two shared locks. Each ID is one half of a label, followed by one half of
    -- the token. The first token is announced once for all its rows, and any other under the label of each row.
    label := CASE WHEN claim = first_claim THEN first_label ELSE row_lock END;
    IF claim = first_claim OR key_count <= 64 THEN
        PERFORM pg_try_advisory_xact_lock_shared(((label >> 32) << 32) | ((token >> 32) << 1) | shared::integer),
                pg_try_advisory_xact_lock_shared((label << 32) | (token & 4294967295)),
                set_config('ticket_fence.first_claim', first_claim, true);
    ELSE
        -- Hundreds of tokens would fill the lock table. Raise the first to the top, or it would be taken for this row's.
        PERFORM pg_try_advisory_xact_lock_shared(first_label | 4294967295);
    END IF;

    WHILE NOT pg_try_advisory_xact_lock(row_lock) LOOP
        BEGIN
            PERFORM set_config('lock_timeout', (extract(epoch FROM attempt) * 1000)::integer::text, true);
            PERFORM pg_advisory_xact_lock(row_lock);
            EXIT;
        EXCEPTION WHEN lock_not_available THEN
            PERFORM pg_stat_clear_snapshot();
        END;

        -- The idle timeout misses a client that freezes inside COPY, a batch or a large result, because
        -- its session counts as active. A former holder is one whose token this call makes stale.
        -- For a session of another role, the columns of pg_stat_activity may be NULL.
        WITH locks AS (
            SELECT pid, mode = 'ShareLock' AS announces, classid::bigint AS upper_half, objid::bigint AS lower_half
            FROM pg_locks
            WHERE locktype = 'advisory' AND objsubid = 1 AND granted
              AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
        ), announcements AS (
            SELECT pid, its_label, ((high.lower_half >> 1) << 32) | low.lower_half AS its_token, (high.lower_half & 1) = 1 AS its_shared
            FROM unnest(ARRAY[row_lock, first_label]) AS its_label, locks AS high JOIN locks AS low USING (pid, announces)
            WHERE announces AND high.upper_half = ((its_label >> 32) & 4294967295) AND low.upper_half = (its_label & 4294967295)
        )
        SELECT pid, state_change,
               its_token < token AND NOT (shared AND its_shared) AS is_former,
               state = 'active' AND coalesce(wait_event_type, '') NOT IN ('Client', 'Lock') AS is_running
        INTO blocker
        FROM locks LEFT JOIN announcements USING (pid) LEFT JOIN pg_stat_activity USING (pid)
        WHERE NOT announces AND ((upper_half << 32) | lower_half) = row_lock
        ORDER BY its_label = first_label, its_token DESC, its_shared;

        obstacle := coalesce('process ' || blocker.pid, 'another transaction');
        IF blocker.is_former IS NOT TRUE THEN
            -- It may still hold its lock, so it gets as long as it needs while it is seen to work.
            last_progress := greatest(last_progress, CASE WHEN blocker.is_running THEN clock_timestamp() ELSE blocker.state_change END);
        ELSIF clock_timestamp() >= least(began, blocker.state_change) + stall_limit THEN
            -- Safety does not rest on this signal: the next attempt still waits until the row is free.
            BEGIN
                IF pg_terminate_backend(blocker.pid) THEN
                    RAISE WARNING 'ticket_fence has terminated %, a former holder of the key "%"', obstacle, encode(key, 'escape');
                END IF;
            EXCEPTION WHEN insufficient_privilege THEN
                obstacle := format('%s, a former holder that the role %I may not terminate', obstacle, current_user);
            END;
        END IF;

        IF clock_timestamp() >= coalesce(began + wait_limit, last_progress + 3 * stall_limit) THEN
            RAISE lock_not_available USING
                MESSAGE = format('the fence of the key "%s" is blocked by %s', encode(key, 'escape'), obstacle),
                HINT = 'The token was not refused. Try again, set lock_timeout to wait longer, or end that session with pg_terminate_backend.';
        END IF;
    END LOOP;

    IF key_count > key_limit THEN -- so far it has counted calls, which may repeat a key
        SELECT count(*) INTO key_count FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory' AND mode = 'ExclusiveLock';
        IF key_count > key_limit THEN
            RAISE program_limit_exceeded USING
                MESSAGE = format('one transaction can fence at most %s keys', key_limit),
                HINT = 'Divide the work into several transactions, and fence in each only the keys that it touches.';
        END IF;
    END IF;

    -- Safety rests on the row alone. Only a statement that bypasses this function can still be in the way.
    PERFORM set_config('ticket_fence.key_count', key_count::text, true),
            set_config('lock_timeout', (extract(epoch FROM coalesce(wait_limit, 3 * stall_limit)) * 1000)::integer::text, true);
    -- The row is written even if the token is the same as before. That locks it, and makes a
    -- transaction whose snapshot is older than this one's commit fail instead of reading old data.
    INSERT INTO ticket_fences AS stored
    VALUES (key, place, CASE WHEN shared THEN 0 ELSE token END, token)
    ON CONFLICT ON CONSTRAINT ticket_fences_pkey DO UPDATE
    SET writer_token  = greatest(stored.writer_token, excluded.writer_token),
        highest_token = greatest(stored.highest_token, token)
    WHERE token >= CASE WHEN shared THEN stored.writer_token ELSE stored.highest_token END;
    IF NOT FOUND THEN
        -- The clients read the key from this message.
        RAISE SQLSTATE 'TK001' USING
            MESSAGE = format('stale token %s: a newer holder has claimed the key "%s"', token, encode(key, 'escape')),
            HINT = 'The lock was lost. Do not repeat the transaction with this token.';
    END IF;
    PERFORM set_config('lock_timeout', coalesce(extract(epoch FROM wait_limit) * 1000, 0)::integer::text, true);
END
$$;

-- Every caller must find the same table, so name its schema. The default search path would not do:
-- it begins with the caller's temporary tables and with the schema that has the caller's name.
DO $$ BEGIN
    EXECUTE format('ALTER FUNCTION ticket_fence(bytea, bigint, integer, boolean) SET search_path = %I, pg_temp', current_schema());
END $$;
