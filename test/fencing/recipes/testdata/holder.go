// Holder runs the page's Go recipe as holder_test.go describes.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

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
	lease, err = time.ParseDuration(os.Getenv("LEASE") + "s")
	check(err)
	input := bufio.NewScanner(os.Stdin)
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
		switch err := transfer(ctx, locks, db, source, target, amount); {
		case errors.Is(err, errStaleToken):
			fmt.Println("refused")
		case err == nil:
			fmt.Println("committed")
		default:
			fmt.Printf("%q\n", err)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
