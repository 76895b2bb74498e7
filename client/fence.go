package client

import (
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// The SQLSTATE codes that the fence acts on.
const (
	staleToken           = "TK001"
	serializationFailure = "40001"
)

// claimKeys claims all keys in one round trip, and returns the transaction's ID. It takes them in byte order, so two sets
// cannot deadlock. They are sent in hexadecimal, because drivers share no way to send an array.
const claimKeys = `SELECT txid_current(), count(ticket_fence(key, $1, $2, $3))
FROM (SELECT decode(unnest(string_to_array($4, ' ')), 'hex') AS key ORDER BY key) AS keys`

// Held is a *Lock, a *Set, a Receipt, or the result of Covering. The receipt of KeepAs is fenced as a writer's, so fence
// a shared lock with that of AcquireAs.
type Held interface{ granted() *grant }

func (l *Lock) granted() *grant {
	if l == nil {
		return nil
	}
	return l.grant
}

func (s *Set) granted() *grant {
	if s == nil {
		return nil
	}
	return s.Lock.granted()
}

func (r Receipt) granted() *grant {
	if len(r.Keys) == 0 {
		return nil
	}
	l := &grant{keys: r.Keys, token: r.Token, place: int32(r.Place), limit: 1}
	switch {
	case r.isShared:
		l.limit = 0
	case r.hasLimit:
		l.limit = 2 // the fence treats any limit above 1 alike
	}
	return l
}

// Covering returns what a batch job gives to the fence in place of its lock on a parent key. The fence then also claims
// the keys of names, with that lock's token. It locks nothing: whoever locks one of the names must share the parent.
// The database refuses more than 1,024 keys in one transaction.
//
// The error is ErrArgument unless parent is exclusive. See docs/FENCING.md#lock-more-than-16-keys.
func Covering(parent Held, names ...string) (Held, error) {
	l, err := fenceable(parent)
	if err != nil {
		return nil, err
	}
	if l.limit != 1 {
		return nil, invalid("only an exclusive lock can cover other names")
	}
	keys, err := sortedKeysUpTo(math.MaxInt, slices.Concat(l.keys, names))
	if err != nil {
		return nil, err
	}
	return Receipt{Keys: keys, Token: l.token}, nil
}

// Database is a *sql.DB or a *sql.Conn.
type Database interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

// Fence makes PostgreSQL refuse tx if the lock has passed to somebody else. Call it before tx reads
// anything. No other holder then gets past the fence until tx ends. The database needs the function
// ticket_fence, and docs/FENCING.md has the rules.
//
// The error matches ErrFencedOff if a newer holder has claimed one of the keys. That needs a driver
// whose errors have a method SQLState, such as pgx. It is ErrArgument for a Set with a limit.
//
// Fence does not ask whether the lock is still valid. If it was lost but no successor has claimed
// its keys, tx may commit, which is harmless.
func Fence(ctx context.Context, tx *sql.Tx, held Held) error {
	l, err := fenceable(held)
	if err != nil {
		return err
	}
	if tx == nil {
		return invalid("the fence needs a transaction")
	}
	_, err = claim(ctx, tx, l)
	return err
}

func claim(ctx context.Context, tx *sql.Tx, l *grant) (transactionID int64, err error) {
	keys := make([]string, len(l.keys))
	for i, key := range l.keys {
		keys[i] = hex.EncodeToString([]byte(key))
	}
	row := tx.QueryRowContext(ctx, claimKeys, int64(l.token), max(int(l.place), 0), l.limit == 0, strings.Join(keys, " "))
	if err := row.Scan(&transactionID, new(int64)); sqlState(err) == staleToken {
		return 0, fmt.Errorf("%w: %w", ErrFencedOff, err)
	} else if err != nil {
		return 0, fmt.Errorf("fence: %w", err)
	}
	return transactionID, nil
}

// Fenced runs work in a transaction that begins with Fence, and returns nil only if that transaction
// was committed. After a serialization failure it runs work again. Work must neither commit nor
// roll back. If it is nil, Fenced only claims the keys.
//
// A commit that ctx cancels has an unknown outcome. So pass your own context, and not the one that
// Do cancels when the lock is lost.
func Fenced(ctx context.Context, db Database, held Held, work func(*sql.Tx) error) error {
	l, err := fenceable(held)
	if err != nil {
		return err
	}
	for {
		if err := commitFenced(ctx, db, l, work); sqlState(err) != serializationFailure {
			return err
		}
	}
}

func commitFenced(ctx context.Context, db Database, l *grant, work func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // does nothing after the commit
	began, err := claim(ctx, tx, l)
	if err != nil {
		return err
	}
	if work != nil {
		if err := runWithin(ctx, tx, began, work); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// runWithin fails if work has ended or aborted tx, which not every driver's Commit would report.
func runWithin(ctx context.Context, tx *sql.Tx, began int64, work func(*sql.Tx) error) error {
	if err := work(tx); err != nil {
		return err
	}
	var now int64
	if err := tx.QueryRowContext(ctx, "SELECT txid_current()").Scan(&now); err != nil {
		return fmt.Errorf("the fenced transaction is no longer open: %w", err)
	}
	if now != began {
		return errors.New("the work has ended the fenced transaction")
	}
	return nil
}

func fenceable(held Held) (*grant, error) {
	if held == nil || held.granted() == nil {
		return nil, invalid("the fence needs a lock that was granted")
	}
	l := held.granted()
	if l.limit > 1 && len(l.keys) > 1 {
		return nil, invalid("the fence does not cover several keys with a limit")
	}
	return l, nil
}

// sqlState returns the code of an error that the database has sent, and "" for anything else.
func sqlState(err error) string {
	var sent interface{ SQLState() string }
	if errors.As(err, &sent) {
		return sent.SQLState()
	}
	return ""
}
