package admin

import (
	"net/http"

	"ticketing/internal/credentials"
)

// caller is who has sent a request: a client with a secret, or else an operator, who
// may do everything.
type caller struct{ session *credentials.Session }

type callerKey struct{}

// callerOf requires that r has passed the authMiddleware.
func callerOf(r *http.Request) caller { return r.Context().Value(callerKey{}).(caller) }

// identity is nil for an operator.
func (c caller) identity() *credentials.Identity {
	if c.session == nil {
		return nil
	}
	return c.session.Identity()
}

// check returns the missing right. An empty key stands for a list, which is filtered instead.
func (c caller) check(right credentials.Right, key string) error {
	if c.session == nil || key == "" {
		return nil
	}
	return c.session.Check(right, key)
}

// requireOperator rejects client secrets.
func requireOperator(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if callerOf(r).session != nil {
			http.Error(w, "this requires the admin secret (--admin-token-file), not a client secret", http.StatusForbidden)
			return
		}
		next(w, r)
	}
}

// ownRights tells callers their name, prefixes and quota.
func ownRights(w http.ResponseWriter, r *http.Request) {
	id := callerOf(r).identity()
	if id == nil {
		id = credentials.Unrestricted()
	}
	writeJSON(w, credentials.Identity{Name: id.Name, Read: notNil(id.Read), Write: notNil(id.Write), Quota: id.Quota})
}
