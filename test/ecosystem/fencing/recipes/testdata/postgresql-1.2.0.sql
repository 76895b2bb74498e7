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
CREATE OR REPLACE FUNCTION ticket_fence(key bytea, token bigint, place integer DEFAULT 0, shared boolean DEFAULT false)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    idle_limit CONSTANT interval := '10s';
    idle_now   CONSTANT interval := current_setting('idle_in_transaction_session_timeout');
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
    IF idle_now = '0' OR idle_now > idle_limit THEN
        PERFORM set_config('idle_in_transaction_session_timeout', (extract(epoch FROM idle_limit) * 1000)::integer::text, true);
    END IF;

    -- The row is written even if the token is the same as before. That locks it, and makes a
    -- transaction whose snapshot is older than this one's commit fail instead of reading old data.
    INSERT INTO ticket_fences AS stored
    VALUES (key, place, CASE WHEN shared THEN 0 ELSE token END, token)
    ON CONFLICT ON CONSTRAINT ticket_fences_pkey DO UPDATE
    SET writer_token  = greatest(stored.writer_token, excluded.writer_token),
        highest_token = greatest(stored.highest_token, token)
    WHERE token >= CASE WHEN shared THEN stored.writer_token ELSE stored.highest_token END;

    IF NOT FOUND THEN
        RAISE SQLSTATE 'TK001' USING
            MESSAGE = format('stale token %s: a newer holder has claimed the key "%s"', token, encode(key, 'escape')),
            HINT = 'The lock was lost. Do not repeat the transaction with this token.';
    END IF;
END
$$;

-- Every caller must find the same table, so name its schema. The default search path would not do:
-- it begins with the caller's temporary tables and with the schema that has the caller's name.
DO $$ BEGIN
    EXECUTE format('ALTER FUNCTION ticket_fence(bytea, bigint, integer, boolean) SET search_path = %I, pg_temp', current_schema());
END $$;
