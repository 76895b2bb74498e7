package node

import (
	"cmp"
	"slices"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// Any tenant may use all of Config.MaxWatches while no other needs it. At the limit, a new watch takes the place of one
// of the tenant that has the most. So each tenant can always get an equal share, and no quota has to be set.

// watchTenant is the watches of one secret's name.
type watchTenant struct {
	watches watchList // oldest first
	count   int
}

// charge counts w for its tenant, and discharge undoes that.
func (ws *watches) charge(w *watch) {
	if w.tenant = ws.byName[w.Name]; w.tenant == nil {
		w.tenant = new(watchTenant)
		ws.byName[w.Name] = w.tenant
		ws.tenants = append(ws.tenants, w.tenant)
	}
	w.tenant.watches.push(w, byTenant)
	w.tenant.count++
	ws.count++
}

func (ws *watches) discharge(w *watch) {
	ws.count--
	if w.tenant.count--; w.tenant.count == 0 {
		delete(ws.byName, w.Name)
		ws.tenants = slices.DeleteFunc(ws.tenants, func(t *watchTenant) bool { return t == w.tenant })
	}
}

// makeRoomForWatch reports whether the tenant with this name may have one more watch.
func (n *Node) makeRoomForWatch(name string) bool {
	ws := n.watches
	if ws.count < cmp.Or(n.cfg.MaxWatches, WatchesDefault) {
		return true
	}
	own := 0
	if t := ws.byName[name]; t != nil {
		own = t.count
	}
	largest := slices.MaxFunc(ws.tenants, func(a, b *watchTenant) int { return cmp.Compare(a.count, b.count) })
	if largest.count <= own+1 { // the two would only trade places
		return false
	}
	oldest := largest.watches.front() // the likeliest to have been given up by its client
	n.forgetWatch(oldest)
	n.refuseWatch(&oldest.Watch)
	return true
}

func (n *Node) refuseWatch(w *exchange.Watch) {
	n.stats.WatchesRefused++
	n.edges.send(&lock.Outcome{
		Result: lock.Watched, Conn: w.Conn, Owner: w.Number, Keys: 1, Key: []byte(w.Key), Refusal: &lock.Refusal{Reason: lock.RefusedBusy},
	})
}
