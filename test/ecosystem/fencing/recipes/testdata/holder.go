// Holder runs the page's Go recipe as holder_test.go describes, or, with the argument "work",
// the package's fence as work_test.go describes.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"ticketing/client"
)

var lease time.Duration

func main() {
	ctx := context.Background()
	locks, err := client.FromEnvironment()
	check(err)
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	check(err)
	input := bufio.NewScanner(os.Stdin)
	if len(os.Args) > 1 {
		for input.Scan() {
			fields := strings.Split(input.Text(), "|")
			report(runCase(ctx, locks, db, fields[0], func(tx *sql.Tx) error { return work(ctx, tx, fields[1:]) }))
		}
		return
	}
	lease, err = time.ParseDuration(os.Getenv("LEASE") + "s")
	check(err)
	slowWork = func(context.Context) error {
		fmt.Println("read")
		input.Scan()
		return nil
	}
	for input.Scan() {
		var source, target string
		var amount int64
		_, err := fmt.Sscan(input.Text(), &source, &target, &amount)
		check(err)
		report(transfer(ctx, locks, db, source, target, amount))
	}
}

// wish is the first field of a case.
type wish struct {
	Names    []string
	Shared   bool
	Limit    int
	Take     int
	Receipts []string
	Covering []string
	Call     string
}

func (w wish) options() []client.AcquireOption {
	switch {
	case w.Shared:
		return []client.AcquireOption{client.Shared()}
	case w.Take > 0:
		return []client.AcquireOption{client.WithTake(w.Take)}
	}
	return []client.AcquireOption{client.WithLimit(max(w.Limit, 1))}
}

func runCase(ctx context.Context, locks *client.Client, db *sql.DB, keys string, work func(*sql.Tx) error) error {
	var w wish
	if json.Unmarshal([]byte(keys), &w.Names) != nil {
		check(json.Unmarshal([]byte(keys), &w))
	}
	if w.Take > 0 {
		other, err := locks.Acquire(ctx, w.Names[0])
		check(err)
		defer other.Release(ctx)
	}
	for range w.Limit - 1 {
		other, err := locks.AcquireSet(ctx, w.Names, w.options()...)
		check(err)
		defer other.Release(ctx)
	}
	if len(w.Receipts) > 0 {
		return runAsJob(ctx, locks, db, w, work)
	}
	held, err := locks.AcquireSet(ctx, w.Names, w.options()...)
	check(err)
	defer held.Release(ctx)
	return w.run(ctx, db, held, work)
}

func (w wish) run(ctx context.Context, db *sql.DB, held client.Held, work func(*sql.Tx) error) (err error) {
	if w.Covering != nil {
		if held, err = client.Covering(held, w.Covering...); err != nil {
			return err
		}
	}
	if w.Call == "" {
		return client.Fenced(ctx, db, held, work)
	}
	return join(ctx, db, held, work)
}

// runAsJob runs the case with each receipt that w lists.
func runAsJob(ctx context.Context, locks *client.Client, db *sql.DB, w wish, work func(*sql.Tx) error) error {
	const (
		holderID = "job"
		jobLease = 10 * time.Minute
	)
	defer locks.ReleaseAs(context.WithoutCancel(ctx), holderID, w.Names)
	receipts := map[string]client.Receipt{}
	var err error
	for _, name := range []string{"first", "again"} {
		receipts[name], err = locks.AcquireAs(ctx, holderID, w.Names, jobLease, w.options()...)
		check(err)
	}
	receipts["renewed"], err = locks.KeepAs(ctx, holderID, w.Names, jobLease)
	check(err)
	for _, name := range w.Receipts {
		if err := w.run(ctx, db, receipts[name], work); err != nil {
			return err
		}
	}
	return nil
}

// join is the call "fence", for which the driver begins and commits the transaction.
func join(ctx context.Context, db *sql.DB, held client.Held, work func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	check(err)
	defer tx.Rollback()
	if err := client.Fence(ctx, tx, held); err != nil {
		return err
	}
	return errors.Join(work(tx), tx.Commit())
}

func work(ctx context.Context, tx *sql.Tx, steps []string) (err error) {
	for _, step := range steps {
		switch statement, caught := strings.CutPrefix(step, "try "); {
		case step == "raise()":
			err = errors.New("the work's own")
		case step == "stall()":
			time.Sleep(time.Second)
		case step == "commit()":
			err = tx.Commit()
		case step == "rollback()":
			err = tx.Rollback()
		case caught:
			_, _ = tx.ExecContext(ctx, statement)
		default:
			_, err = tx.ExecContext(ctx, statement)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func report(err error) {
	switch {
	case errors.Is(err, client.ErrFencedOff):
		fmt.Println("refused")
	case err == nil:
		fmt.Println("committed")
	default:
		fmt.Printf("failed %q\n", err)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
