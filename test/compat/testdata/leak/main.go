// Command leak opens a Go client for each lock and closes none. It takes their number as its argument,
// and everything else from the environment. It prints a line when all have tried, and never exits.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"ticketing/client"
)

func main() {
	count, err := strconv.Atoi(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var tried sync.WaitGroup
	for i := range count {
		c, err := client.FromEnvironment()
		if err != nil {
			log.Fatal(err)
		}
		tried.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			defer cancel()
			if l, err := c.Acquire(ctx, fmt.Sprint("leaker/", i)); err == nil { // the server may be full
				_ = l.Release(ctx)
			}
		})
	}
	tried.Wait()
	fmt.Println("leaked")
	time.Sleep(time.Hour)
}
