package bank

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"

	"ticketing/jepsen/record"
	"ticketing/test/kit/database"
)

// Fence says what the database does with the tellers' tokens.
type Fence string

// A run with any fence but FenceOn must fail.
const (
	FenceOn       Fence = "on"
	FenceOff      Fence = "off"
	ConstantToken Fence = "constant-token"
)

// sabotage changes the function behind the tellers' backs, so that they are the same
// programs in the runs that must fail.
var sabotage = map[Fence]string{
	FenceOff: `
		DROP FUNCTION ticket_fence;
		CREATE FUNCTION ticket_fence(key bytea, token bigint, place integer DEFAULT 0, shared boolean DEFAULT false)
		RETURNS void LANGUAGE sql AS '';`,
	ConstantToken: `
		ALTER FUNCTION ticket_fence RENAME TO shipped_fence;
		CREATE FUNCTION ticket_fence(key bytea, token bigint, place integer DEFAULT 0, shared boolean DEFAULT false)
		RETURNS void LANGUAGE sql AS 'SELECT shipped_fence(key, 1)';`,
}

//go:embed schema.sql
var schema string

const databaseName = "bank"

// ledger is the bank's database.
type ledger struct {
	server *database.PostgreSQL
	url    string
}

func openLedger(ctx context.Context, fence Fence) (_ *ledger, err error) {
	l := &ledger{}
	if l.server, err = database.StartPostgreSQL(); err != nil {
		return nil, err
	}
	opening := fmt.Sprintf("INSERT INTO accounts SELECT generate_series(0, %d), %d;", accounts-1, openingBalance)
	if l.url, err = l.server.Create(ctx, databaseName, schema+opening+sabotage[fence]); err != nil {
		return nil, errors.Join(err, l.server.Stop())
	}
	return l, nil
}

// snapshot uses one statement, so that it sees the balances and the transfers at one instant.
func (l *ledger) snapshot() (a record.Audit, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	row, err := l.server.Query(ctx, databaseName, `
		WITH unseen AS (UPDATE transfers SET audited = true WHERE NOT audited RETURNING id)
		SELECT json_build_array(ARRAY(SELECT balance FROM accounts ORDER BY id), ARRAY(SELECT id FROM unseen ORDER BY id))`)
	if err == nil {
		err = json.Unmarshal([]byte(row), &[]any{&a.Balances, &a.Committed})
	}
	return a, err
}

func (l *ledger) close() error { return l.server.Stop() }
