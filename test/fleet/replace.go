package fleet

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

// StartEmpty starts a node, which must not run, with a new and empty store in
// its old one's place. All other members must run. args are as in Start.
func (f *Fleet) StartEmpty(ctx context.Context, number int, args ...string) error {
	if err := os.RemoveAll(f.Dir(number)); err != nil {
		return err
	}
	if err := f.Init(number, true); err != nil {
		return err
	}
	if err := f.Start(number, args...); err != nil {
		return err
	}
	return f.replace(ctx, number)
}

// replace puts the store that Init made last for a node in the place of the
// node's earlier one. It waits until a member leads and has done it.
func (f *Fleet) replace(ctx context.Context, number int) error {
	for {
		leader, err := f.Leader(ctx)
		if err != nil {
			return err
		}
		code, body, err := f.AskToReplace(ctx, leader, number, f.nodes[number-1].store)
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("%d, %s", code, strings.TrimSpace(body))
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("replace the store of node %d: %w", number, err)
		case <-time.After(lookInterval):
		}
	}
}

// AskToReplace asks a node to put a store in a member's place, and returns what
// it answers.
func (f *Fleet) AskToReplace(ctx context.Context, asked, number int, store string) (code int, body string, err error) {
	return f.Change(ctx, asked, fmt.Sprintf("/members/replace?node=%d&store=%s", number, store))
}

// Change asks a node's HTTP side for a change, and returns what it answers.
func (f *Fleet) Change(ctx context.Context, number int, path string) (code int, body string, err error) {
	return f.ask(ctx, number, http.MethodPost, path)
}
