package client_test

import (
	"slices"
	"testing"
)

// fence is a way to read an account and to write it back.
type fence struct {
	read  func(a *accounts, id string, token uint64) (balance int, ok bool)
	write func(a *accounts, id string, token uint64, balance int) (ok bool)
}

// lostUpdates lets the holders of the tokens 1 and 2 each add 10, in every order of their
// reads and writes. It returns the orders in which an accepted write is missing at the end.
func lostUpdates(t *testing.T, f fence) (orders []string) {
	for _, order := range []string{"1122", "1212", "1221", "2112", "2121", "2211"} {
		table := &accounts{rows: map[string]account{"alice": {balance: 100}}}
		want := 100
		read, refused := map[uint64]int{}, map[uint64]bool{}
		for _, holder := range order {
			token := uint64(holder - '0')
			balance, hasRead := read[token]
			switch {
			case !hasRead:
				var ok bool
				read[token], ok = f.read(table, "alice", token)
				refused[token] = !ok
			case !refused[token] && f.write(table, "alice", token, balance+10):
				want += 10
			case token == 2:
				t.Errorf("order %s: the current holder is refused", order)
			}
		}
		if table.rows["alice"].balance != want {
			orders = append(orders, order)
		}
	}
	return orders
}

func TestTheFencingExampleLosesNoUpdate(t *testing.T) {
	if orders := lostUpdates(t, fence{(*accounts).claim, (*accounts).write}); orders != nil {
		t.Errorf("an update is lost in the orders %v", orders)
	}
}

// This is why the example claims the row: UPDATE … WHERE token <= $1 alone is not enough.
func TestCheckingOnlyTheWriteLosesAnUpdate(t *testing.T) {
	orders := lostUpdates(t, fence{
		read: func(a *accounts, id string, _ uint64) (int, bool) { return a.rows[id].balance, true },
		write: func(a *accounts, id string, token uint64, balance int) bool {
			if a.rows[id].token > token {
				return false
			}
			a.rows[id] = account{balance, token}
			return true
		},
	})
	if want := []string{"1212", "2112"}; !slices.Equal(orders, want) {
		t.Errorf("an update is lost in the orders %v, want %v", orders, want)
	}
}
