package lock

import "ticketing/lock/internal/container"

type bindingID uint32

// connBinding makes a grant end with its connection. There are none without ReleaseOnDisconnect.
type connBinding struct {
	conn   Conn
	grant  grantID
	ofConn container.Links[bindingID]
}

type bindings struct {
	container.Slab[bindingID, connBinding]
	byGrant map[grantID]bindingID
	byConn  container.Lists[Conn, bindingID] // in token order
	digest  uint64                           // how much they add to the digest of the grants
}

func newBindings() *bindings {
	return &bindings{byGrant: map[grantID]bindingID{}, byConn: container.Lists[Conn, bindingID]{}}
}

func (bs *bindings) links(id bindingID) *container.Links[bindingID] { return &bs.At(id).ofConn }

func (bs *bindings) bind(grant grantID, conn Conn) {
	id, b := bs.Add()
	*b = connBinding{conn: conn, grant: grant}
	bs.byGrant[grant] = id
	bs.byConn.Push(conn, id, bs.links)
}

func (bs *bindings) unbind(grant grantID) {
	if id := bs.byGrant[grant]; id != 0 {
		delete(bs.byGrant, grant)
		bs.byConn.Remove(bs.At(id).conn, id, bs.links)
		bs.Remove(id)
	}
}

// connOf returns the connection that a grant is bound to, or 0.
func (bs *bindings) connOf(grant grantID) Conn {
	if len(bs.byGrant) > 0 {
		if id := bs.byGrant[grant]; id != 0 {
			return bs.At(id).conn
		}
	}
	return 0
}

// firstOf returns the oldest grant that is bound to conn, or 0.
func (bs *bindings) firstOf(conn Conn) grantID {
	if id := bs.byConn[conn].First; id != 0 {
		return bs.At(id).grant
	}
	return 0
}

// HasBoundGrant reports whether a grant would end with conn.
func (t *Table) HasBoundGrant(conn Conn) bool { return t.bindings.firstOf(conn) != 0 }

// BindingOfRenewal returns the connection with which the grant that s renews would end. It returns 0 if
// there is none, or s is no renewal.
func (t *Table) BindingOfRenewal(s *Sent) Conn {
	if !s.Renews() {
		return 0
	}
	return t.bindings.connOf(t.holderWithToken(t.keys.find(s.FirstKey), s.Token))
}

// unbindAll lets all grants outlive their connections. It replaces the bindings as a whole, so
// it takes the same time however many there are, and an open snapshot can keep the old ones.
func (t *Table) unbindAll() {
	t.grants.digest -= t.bindings.digest
	t.bindings = newBindings()
}
