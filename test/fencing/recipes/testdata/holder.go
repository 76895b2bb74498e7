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

func runCase(ctx context.Context, locks *client.Client, db *sql.DB, keys string, work func(*sql.Tx) error) error {
	var wish struct {
		Names  []string
		Shared bool
		Limit  int
		Call   string
	}
	if json.Unmarshal([]byte(keys), &wish.Names) != nil {
		check(json.Unmarshal([]byte(keys), &wish))
	}
	options := []client.AcquireOption{client.WithLimit(max(wish.Limit, 1))}
	if wish.Shared {
		options = []client.AcquireOption{client.Shared()}
	}
	var held *client.Set
	for range max(wish.Limit, 1) {
		var err error
		held, err = locks.AcquireSet(ctx, wish.Names, options...)
		check(err)
		defer held.Release(ctx)
	}
	if wish.Call == "" {
		return client.Fenced(ctx, db, held, work)
	}
	tx, err := db.BeginTx(ctx, nil)
	check(err)
	defer tx.Rollback()
	if err := client.Fence(ctx, tx, held.Lock); err != nil {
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
