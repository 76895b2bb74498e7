// Holder runs the page's Go recipe as holder_test.go describes, or, with the argument "work",
// its helper "fenced" as work_test.go describes.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"ticketing/client"
)

var lease time.Duration

func main() {
	ctx := context.Background()
	locks, err := client.FromEnvironment()
	check(err)
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	input := bufio.NewScanner(os.Stdin)
	if len(os.Args) > 1 {
		for input.Scan() {
			fields := strings.Split(input.Text(), "|")
			var keys []string
			check(json.Unmarshal([]byte(fields[0]), &keys))
			report(fenced(ctx, db, keys, 1, func(tx pgx.Tx) error { return work(ctx, tx, fields[1:]) }))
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

func work(ctx context.Context, tx pgx.Tx, steps []string) (err error) {
	for _, step := range steps {
		switch statement, caught := strings.CutPrefix(step, "try "); {
		case step == "raise()":
			err = errors.New("the work's own")
		case step == "commit()":
			err = tx.Commit(ctx)
		case step == "rollback()":
			err = tx.Rollback(ctx)
		case caught:
			_, _ = tx.Exec(ctx, statement)
		default:
			_, err = tx.Exec(ctx, statement)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func report(err error) {
	switch {
	case errors.Is(err, errStaleToken):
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
