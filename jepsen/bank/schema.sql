CREATE TABLE accounts (id integer PRIMARY KEY, balance bigint NOT NULL);

-- There is no primary key, so that a transfer that is made twice shows in the audit.
CREATE TABLE transfers (id integer NOT NULL, audited boolean NOT NULL DEFAULT false);
CREATE INDEX ON transfers (id) WHERE NOT audited;

CREATE FUNCTION bank_read(payer integer, payee integer, OUT payer_balance bigint, OUT payee_balance bigint)
LANGUAGE sql AS $$
    SELECT (SELECT balance FROM accounts WHERE id = payer), (SELECT balance FROM accounts WHERE id = payee)
$$;

-- The teller computes the new balances from what it has read. "balance + amount" would be
-- right without any lock.
CREATE FUNCTION bank_write(transfer integer, payer integer, payer_balance bigint, payee integer, payee_balance bigint)
RETURNS void LANGUAGE sql AS $$
    UPDATE accounts SET balance = CASE id WHEN payer THEN payer_balance ELSE payee_balance END WHERE id IN (payer, payee);
    INSERT INTO transfers (id) VALUES (transfer);
$$;
