// Goteller is the bank's teller for the Go client. jepsen/README.md describes the lines that
// it reads and prints.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"ticketing/client"
	"ticketing/deploy/fencing"
)

type order struct {
	id, from, to int
	key          string
	amount       int64
}

type teller struct {
	input *bufio.Scanner
	conn  *pgx.Conn
}

func main() {
	locks, err := client.FromEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()
	options := []client.AcquireOption{client.WithLease(milliseconds("BANK_LEASE_MS")), client.WithWait(milliseconds("BANK_WAIT_MS"))}
	t := &teller{input: bufio.NewScanner(os.Stdin)}
	fmt.Println("ready")
	for t.input.Scan() {
		var o order
		if _, err := fmt.Sscanf(t.input.Text(), "transfer %d %s %d %d %d", &o.id, &o.key, &o.from, &o.to, &o.amount); err != nil {
			log.Fatalf("%q: %v", t.input.Text(), err)
		}
		report(locks.Do(context.Background(), o.key, func(_ context.Context, lock *client.Lock) error {
			// The lock's context is ignored on purpose: only the fence is to stop a stale write.
			return t.transfer(context.Background(), o, lock.Token())
		}, options...))
	}
}

func milliseconds(variable string) time.Duration {
	d, err := time.ParseDuration(os.Getenv(variable) + "ms")
	if err != nil {
		log.Fatalf("%s: %v", variable, err)
	}
	return d
}

func report(err error) {
	switch refusal, ok := errors.AsType[*pgconn.PgError](err); {
	case err == nil:
		fmt.Println("done")
	case ok && refusal.Code == fencing.StaleToken:
		fmt.Println("refused")
	default:
		fmt.Println("failed", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

func (t *teller) transfer(ctx context.Context, o order, token uint64) (err error) {
	if t.conn == nil || t.conn.IsClosed() {
		if t.conn, err = pgx.Connect(ctx, os.Getenv("BANK_DATABASE")); err != nil {
			return err
		}
	}
	fenced := func(statements func(pgx.Tx) error) error {
		return pgx.BeginFunc(ctx, t.conn, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "SELECT ticket_fence($1, $2)", []byte(o.key), int64(token)); err != nil {
				return err
			}
			return statements(tx)
		})
	}
	var payer, payee int64
	if err := fenced(func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, "SELECT * FROM bank_read($1, $2)", o.from, o.to).Scan(&payer, &payee)
	}); err != nil {
		return err
	}
	fmt.Println("read", token)
	if !t.input.Scan() {
		return errors.New("the input has ended")
	}
	return fenced(func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "SELECT bank_write($1, $2, $3, $4, $5)", o.id, o.from, payer-o.amount, o.to, payee+o.amount)
		return err
	})
}
