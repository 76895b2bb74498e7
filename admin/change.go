package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// ElsewhereError says that a change has to be asked of the leader.
type ElsewhereError struct{ HTTP string } // its HTTP address; empty: not known

// Error says whom to ask.
func (e *ElsewhereError) Error() string {
	if e.HTTP == "" {
		return "not the leader, and no leader with an HTTP address is known"
	}
	return "not the leader; use http://" + e.HTTP
}

// RefusedError is a change that can't be made as things are.
type RefusedError struct{ Why error }

// Error says why.
func (e *RefusedError) Error() string { return e.Why.Error() }

// ChangeHeader must be 1 in each request that changes something: a page
// elsewhere can't make a browser send it.
const ChangeHeader = "Ticketd-Admin"

// changing lets through requests that come from no page of another site.
func changing(hosts []string, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if why := strange(r, hosts); why != "" {
			http.Error(w, why, http.StatusForbidden)
			return
		}
		next(w, r)
	}
}

// strange says why a request may be one that a browser was tricked into, or
// nothing.
func strange(r *http.Request, hosts []string) string {
	switch origin := r.Header.Get("Origin"); {
	case r.Header.Get(ChangeHeader) != "1":
		return "missing required header " + ChangeHeader + ": 1"
	case origin != "" && origin != "http://"+r.Host:
		return fmt.Sprintf("cross-origin request from %q rejected", origin)
	case !ours(r.Host, hosts):
		return stranger(r.Host)
	}
	return ""
}

func stranger(host string) string {
	return fmt.Sprintf("unknown host %q: use the server's IP address or configured name", host)
}

// ours reports whether a Host header names this server: as an address, or as
// one of hosts. Any other name may be that of a site which lets it point here.
func ours(host string, hosts []string) bool {
	name := hostname(host)
	if net.ParseIP(name) != nil || strings.EqualFold(name, "localhost") {
		return true
	}
	return slices.ContainsFunc(hosts, func(known string) bool { return strings.EqualFold(name, hostname(known)) })
}

// hostname is a host without its port.
func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return strings.Trim(host, "[]")
}

// replace puts another store in a member's place.
func (h *handler) replace(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	node, err := strconv.ParseUint(q.Get("node"), 10, 8)
	if err != nil || node == 0 {
		http.Error(w, fmt.Sprintf("node %q: expected the number of a member", q.Get("node")), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	changed(w, h.source.Replace(ctx, Replacement{Node: int(node), Store: q.Get("store"), Force: q.Get("force") == "true"}))
}

// upgrade activates the newest rules.
func (h *handler) upgrade(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	changed(w, h.source.Upgrade(ctx))
}

// release releases a key in its holder's place.
func (h *handler) release(w http.ResponseWriter, r *http.Request) {
	v := r.URL.Query()
	key, errKey := parseKey(v)
	token, errToken := parseToken(v.Get("token"))
	if err := cmp.Or(known(v, "key", "token"), errKey, errToken); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	changed(w, h.source.Release(ctx, Release{Key: key, Token: token, By: r.RemoteAddr}))
}

// parseToken reads the token that a key must be held under; without one it is 0.
func parseToken(s string) (uint64, error) {
	if s == "" {
		return 0, nil
	}
	token, err := strconv.ParseUint(s, 10, 64)
	if err != nil || token == 0 {
		return 0, fmt.Errorf("token %q: expected the number that /locks shows", s)
	}
	return token, nil
}

// changed answers a request for a change.
func changed(w http.ResponseWriter, err error) {
	var elsewhere *ElsewhereError
	var refused *RefusedError
	switch {
	case err == nil:
		fmt.Fprintln(w, "done")
	case errors.As(err, &elsewhere):
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	case errors.As(err, &refused):
		http.Error(w, err.Error(), http.StatusConflict)
	default:
		fail(w, err)
	}
}
