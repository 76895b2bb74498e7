package backend

import (
	"testing"

	"ticketing/internal/memberlist"
	"ticketing/server/internal/admin"
	"ticketing/storage"
)

func TestABackendWithoutANodeAnswersThatItIsStarting(t *testing.T) {
	b := New(Config{Member: new(memberlist.List)})
	ctx, src, q := t.Context(), b.Source(), admin.Query{Key: "k", Limit: 1}
	errorOf := func(_ any, err error) error { return err }
	_, _, watchErr := src.Watch(ctx, q, nil)
	for name, err := range map[string]error{
		"ready":   src.Ready(ctx),
		"status":  errorOf(src.Status(ctx)),
		"locks":   errorOf(src.Locks(ctx, q)),
		"waiters": errorOf(src.Waiters(ctx, q)),
		"history": errorOf(src.History(ctx, q)),
		"watch":   watchErr,
		"release": src.Release(ctx, admin.Release{Key: "k"}),
		"replace": src.Replace(ctx, admin.Replacement{Node: 1, Store: storage.ID{1}.String()}),
		"upgrade": src.Upgrade(ctx),
		"state":   errorOf(b.State(ctx)),
	} {
		if err == nil || err.Error() != "the server is starting" {
			t.Errorf("%s: %v", name, err)
		}
	}
	if alive, _ := b.Health(ctx); alive || b.BorrowDescriptor() {
		t.Error("it is alive, or lends a descriptor")
	}
}
