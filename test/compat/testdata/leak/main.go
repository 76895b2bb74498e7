// Command leak opens a Go client for each lock and closes none. It takes their number as its argument,
// and everything else from the environment. The clients ask for their locks until they have had them
// or stdin is closed. Then it prints a line, and never exits.
package main

import (
	"context"
	"fmt"
	"io"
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
	ctx, stopAsking := context.WithCancel(context.Background())
	var tried sync.WaitGroup
	for i := range count {
		c, err := client.FromEnvironment()
		if err != nil {
			log.Fatal(err)
		}
		tried.Go(func() {
			for ctx.Err() == nil {
				if l, err := c.Acquire(ctx, fmt.Sprint("leaker/", i)); err == nil { // the server may be full
					_ = l.Release(ctx)
					return
				}
			}
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	stopAsking()
	tried.Wait()
	fmt.Println("leaked")
	time.Sleep(time.Hour)
}
