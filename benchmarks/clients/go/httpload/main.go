// Command httpload makes pairs over the HTTP API, with a connection for each caller. It writes
// its requests itself: net/http's client costs more than the server, and would hide the
// difference between two servers.
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"

	"ticketing/benchmarks/clients/go/load"
)

func main() {
	load.Main(map[string]func(load.Run) (load.Figures, error){"pairs": pairs})
}

func pairs(r load.Run) (load.Figures, error) {
	callers := make([]caller, r.Goroutines)
	for i := range callers {
		conn, err := net.Dial("tcp", r.Addrs[0])
		if err != nil {
			return load.Figures{}, err
		}
		defer conn.Close()
		callers[i] = caller{host: r.Addrs[0], requests: conn, responses: bufio.NewReader(conn)}
	}
	return r.Pairs(func(_ context.Context, goroutine int, key string, granted func()) error {
		return callers[goroutine].pair(key, granted)
	})
}

type caller struct {
	host      string
	requests  io.Writer
	responses *bufio.Reader
	body      bytes.Buffer // of the last response
}

func (c *caller) pair(key string, granted func()) error {
	if err := c.post("/acquire", "key="+key); err != nil {
		return err
	}
	_, rest, _ := bytes.Cut(c.body.Bytes(), []byte(`"token":"`))
	token, _, found := bytes.Cut(rest, []byte(`"`))
	if !found {
		return fmt.Errorf("/acquire answered without a token: %s", &c.body)
	}
	granted()
	return c.post("/release", "key="+key+"&token="+string(token))
}

func (c *caller) post(path, form string) error {
	const request = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s"
	if _, err := fmt.Fprintf(c.requests, request, path, c.host, len(form), form); err != nil {
		return err
	}
	response, err := http.ReadResponse(c.responses, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	c.body.Reset()
	if _, err := c.body.ReadFrom(response.Body); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answered %s: %s", path, response.Status, &c.body)
	}
	return nil
}
