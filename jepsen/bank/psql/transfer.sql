-- One transfer of the teller ticket-run.
\set ON_ERROR_STOP on
\set VERBOSITY sqlstate
\getenv token TICKET_TOKEN

BEGIN;
SELECT ticket_fence(:'key', :token);
SELECT * FROM bank_read(:payer, :payee) \gset
COMMIT;

\echo read :token
\prompt line

BEGIN;
SELECT ticket_fence(:'key', :token);
SELECT bank_write(:id, :payer, :payer_balance - :amount, :payee, :payee_balance + :amount);
COMMIT;
