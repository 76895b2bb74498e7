package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"ticketing/admin"
)

// Status asks a node what it says of itself. Any goroutine.
func (f *Fleet) Status(ctx context.Context, number int) (admin.Status, error) {
	var s admin.Status
	code, body, err := f.ask(ctx, number, http.MethodGet, "/status")
	if err != nil {
		return s, err
	}
	if code != http.StatusOK {
		return s, fmt.Errorf("status of node %d: %d, %s", number, code, body)
	}
	return s, json.Unmarshal([]byte(body), &s)
}

// Ready reports whether a node says that it is of use to clients.
func (f *Fleet) Ready(ctx context.Context, number int) bool {
	code, _, err := f.ask(ctx, number, http.MethodGet, "/readyz")
	return err == nil && code == http.StatusOK
}

// ask sends a request to a node's HTTP side, for askTimeout at most.
func (f *Fleet) ask(ctx context.Context, number int, method, path string) (code int, body string, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+f.HTTP(number)+path, nil)
	if err != nil {
		return 0, "", err
	}
	if method != http.MethodGet {
		req.Header.Set(admin.ChangeHeader, "1")
	}
	resp, err := f.http.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// Leader waits until a running node leads and serves, and returns its number.
func (f *Fleet) Leader(ctx context.Context) (int, error) {
	for {
		for i := range f.nodes {
			if !f.Running(i + 1) {
				continue
			}
			s, err := f.Status(ctx, i+1)
			if err == nil && s.Role == "leader" && f.Ready(ctx, i+1) {
				return i + 1, nil
			}
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("no node leads: %w", ctx.Err())
		case <-time.After(lookInterval):
		}
	}
}
