-- The fence for MySQL. Loading this file again keeps the stored tokens.
CREATE TABLE IF NOT EXISTS ticket_fences (
    lock_key      VARBINARY(128) NOT NULL,  -- not VARCHAR, which takes "a", "A" and "ä" for one key
    lock_place    INT NOT NULL,
    writer_token  BIGINT NOT NULL,
    highest_token BIGINT NOT NULL,
    PRIMARY KEY (lock_key, lock_place)
) ENGINE = InnoDB;

DROP PROCEDURE IF EXISTS ticket_fence;
DELIMITER //
CREATE PROCEDURE ticket_fence(name VARBINARY(128), token BIGINT, place INT, shared BOOLEAN)
BEGIN
    DECLARE lowest_valid BIGINT;
    BEGIN
        -- MySQL has no @@in_transaction, but a savepoint does not outlast its statement without a transaction.
        DECLARE EXIT HANDLER FOR 1305
            SIGNAL SQLSTATE '25000' SET MESSAGE_TEXT = 'the fence does not work in autocommit mode';
        SAVEPOINT ticket_fence;
        RELEASE SAVEPOINT ticket_fence;
    END;
    IF (length(name) > 0 AND token > 0 AND place >= 0 AND shared IS NOT NULL) IS NOT TRUE THEN
        SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'ticket_fence needs a key, a token above 0 and a place of 0 or more';
    END IF;
    IF shared THEN
        SET place = 0;
    END IF;
    SET SESSION net_read_timeout = CAST(least(@@net_read_timeout, 10) AS UNSIGNED),
        net_write_timeout = CAST(least(@@net_write_timeout, 10) AS UNSIGNED);
    INSERT INTO ticket_fences VALUES (name, place, 0, 0) ON DUPLICATE KEY UPDATE lock_place = place;
    SELECT IF(shared, writer_token, highest_token) INTO lowest_valid
    FROM ticket_fences WHERE lock_key = name AND lock_place = place FOR UPDATE;
    IF token < lowest_valid THEN
        SIGNAL SQLSTATE 'TK001' SET MYSQL_ERRNO = 30001, MESSAGE_TEXT = 'stale token: a newer holder has claimed the key';
    END IF;
    UPDATE ticket_fences
    SET writer_token = IF(shared, writer_token, token), highest_token = greatest(highest_token, token)
    WHERE lock_key = name AND lock_place = place;
    -- A holder's second transaction leaves that row as it is. So a row with a negative place counts the writers'
    -- transactions, and a caller can tell from it whether its snapshot has missed one. The caller may keep
    -- a mark of its own in that row's highest_token, which the next writer clears.
    IF NOT shared THEN
        INSERT INTO ticket_fences VALUES (name, -1 - place, 1, 0)
        ON DUPLICATE KEY UPDATE writer_token = writer_token + 1, highest_token = 0;
    END IF;
END//
DELIMITER ;
