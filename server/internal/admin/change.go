package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// NotLeaderError means that the change must be sent to the leader.
type NotLeaderError struct{ HTTP string } // its HTTP address; empty: not known

// Error names the leader.
func (e *NotLeaderError) Error() string { return e.text("http") }

func (e *NotLeaderError) text(scheme string) string {
	if e.HTTP == "" {
		return "not the leader, and no leader with an HTTP address is known"
	}
	return "not the leader; use " + scheme + "://" + e.HTTP
}

// ConflictError is a change that the current state does not allow.
type ConflictError struct{ Why error }

// Error returns the reason.
func (e *ConflictError) Error() string { return e.Why.Error() }

// ErrForeignSet is a forced release that Release.MayEnd does not allow.
var ErrForeignSet = errors.New("the key is part of a set acquired under another name: releasing it requires the admin secret")

// replace replaces a member's store.
func (h *handler) replace(w http.ResponseWriter, r *http.Request) {
	replacement, err := readReplacement(w, r)
	if err != nil {
		badRequest(w, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	writeOutcome(w, r, h.source.Replace(ctx, replacement))
}

func readReplacement(w http.ResponseWriter, r *http.Request) (Replacement, error) {
	v, err := readParams(w, r, "node", "store", "force")
	if err != nil {
		return Replacement{}, err
	}
	node, err := readNode(v.Get("node"))
	if err != nil {
		return Replacement{}, err
	}
	// Other words for true have never forced a replacement, and must not start to.
	force := v.Get("force")
	if yes, err := strconv.ParseBool(force); force != "" && force != "true" && (yes || err != nil) {
		return Replacement{}, fmt.Errorf("force %q: expected true or false", force)
	}
	return Replacement{Node: node, Store: v.Get("store"), Force: force == "true", By: r.RemoteAddr}, nil
}

// upgrade activates the newest rules.
func (h *handler) upgrade(w http.ResponseWriter, r *http.Request) {
	if _, err := readParams(w, r); err != nil {
		badRequest(w, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	writeOutcome(w, r, h.source.Upgrade(ctx))
}

// release takes a key from its holder.
func (h *handler) release(w http.ResponseWriter, r *http.Request, q Query) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	writeOutcome(w, r, h.source.Release(ctx, Release{Key: q.Key, Token: q.Token, By: r.RemoteAddr, Caller: q.Caller}))
}

// writeOutcome answers a request for a change.
func writeOutcome(w http.ResponseWriter, r *http.Request, err error) {
	var notLeader *NotLeaderError
	var conflict *ConflictError
	switch {
	case err == nil:
		fmt.Fprintln(w, "done")
	case errors.As(err, &notLeader) && r.TLS != nil:
		http.Error(w, notLeader.text("https"), http.StatusMisdirectedRequest)
	case errors.As(err, &notLeader):
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	case errors.As(err, &conflict):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, ErrForeignSet):
		http.Error(w, err.Error(), http.StatusForbidden)
	default:
		fail(w, err)
	}
}
