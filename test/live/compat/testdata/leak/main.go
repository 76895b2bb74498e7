// Command leak opens a Go client for each lock and closes none. It takes their least number as its
// argument, and everything else from the environment. It opens more until stdin is closed. It prints
// a line when all have tried, and never exits.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/client"
)

// callers is how many clients ask at a time. With hundreds, this process would be too slow on a busy
// machine to finish their TLS handshakes before they time out.
const callers = 32

func main() {
	least, err := strconv.ParseInt(os.Args[1], 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	var opened atomic.Int64
	var enough atomic.Bool
	var tried sync.WaitGroup
	for range callers {
		tried.Go(func() {
			for opened.Load() < least || !enough.Load() {
				leakClient(fmt.Sprint("leaker/", opened.Add(1)))
			}
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	enough.Store(true)
	tried.Wait()
	fmt.Println("leaked")
	time.Sleep(time.Hour)
}

func leakClient(key string) {
	c, err := client.FromEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if l, err := c.Acquire(ctx, key); err == nil { // the server may be full
		_ = l.Release(ctx)
	}
}
