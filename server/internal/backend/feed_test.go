package backend

import (
	"slices"
	"testing"
	"testing/synctest"

	"ticketing/internal/api"
	"ticketing/server/internal/admin"
)

func TestEachSubscriberGetsTheChangesWhileItIsSubscribed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, all := newMemoryNode(t), feeds{}
		const count = 10
		var got [count][]uint64
		var leave [count]func()
		for i := range count {
			leave[i] = all.subscribe(m.Table(), "k", func(e *admin.Change) { got[i] = append(got[i], e.Holder.Token) })
			m.share("k", 1)
		}
		for i := range count {
			synctest.Wait()
			leave[i]()
			m.share("k", 1)
		}
		synctest.Wait()
		for i := range uint64(count) {
			if !slices.Equal(got[i], tokenRange(i+1, count+i)) {
				t.Errorf("subscriber %d got %v", i, got[i])
			}
		}
		if len(all) != 0 {
			t.Error("the feed has outlived its subscribers")
		}
	})
}

func TestTheLoopDoesNotWaitForSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, proceed := newMemoryNode(t), make(chan struct{})
		var kinds []string
		feeds{}.subscribe(m.Table(), "k", func(e *admin.Change) {
			<-proceed
			kinds = append(kinds, e.Kind)
		})
		m.share("k", 1)
		synctest.Wait()
		m.share("k", feedBacklog+1)
		close(proceed)
		synctest.Wait()
		if !slices.Equal(kinds, []string{api.EventGranted, api.EventStale}) {
			t.Errorf("got %v", kinds)
		}
	})
}
