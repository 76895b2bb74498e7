package admin

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/proto"
)

var (
	previewParams = []string{"prefix", "secret_name"}
	bulkParams    = []string{"prefix", "secret_name", "up_to"}
)

var (
	errManyBulkReleases = errors.New("too many bulk releases are running; try again")
	errRightsChanged    = errors.New("the server's secrets or rights have changed meanwhile")
)

// Selection names the grants of a bulk release. It has a Prefix, a SecretName or both.
type Selection struct {
	Prefix     string // of any key of the grant
	SecretName string
	UpTo       uint64 // the highest token; 0: the highest so far
	By         string // the caller's address, for the audit log
	// Caller is nil for an operator.
	Caller *credentials.Identity
}

// Match returns the index of a key by which a grant is selected, or -1. A key that the caller may
// not read selects nothing, so that the counts do not reveal it.
func (s *Selection) Match(keys []string, secretName string) int {
	if s.SecretName != "" && secretName != s.SecretName {
		return -1
	}
	return slices.IndexFunc(keys, func(key string) bool {
		return strings.HasPrefix(key, s.Prefix) && (s.Caller == nil || s.Caller.May(credentials.Read, key))
	})
}

// MayEnd reports whether the caller may write all keys of a grant.
func (s *Selection) MayEnd(keys []string) bool {
	return s.Caller == nil || !slices.ContainsFunc(keys, func(key string) bool { return !s.Caller.May(credentials.Write, key) })
}

// aboutSelection wraps the routes of a bulk release.
func aboutSelection(names []string, next func(http.ResponseWriter, *http.Request, Selection)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s, err := readSelection(w, r, names)
		if err != nil {
			badRequest(w, err)
			return
		}
		who := callerOf(r)
		s.By, s.Caller = r.RemoteAddr, who.identity()
		// A prefix that is wholly beyond the caller's rights must not look like one without locks.
		within := func(own string) bool { return strings.HasPrefix(own, s.Prefix) }
		if s.Caller != nil && !slices.ContainsFunc(s.Caller.Write, within) && who.session.Check(credentials.Write, s.Prefix) != nil {
			why := fmt.Sprintf("the secret of %s has no write right for any key", s.Caller.Name)
			if s.Prefix != "" {
				why += fmt.Sprintf(" with the prefix %q", s.Prefix)
			}
			http.Error(w, why, http.StatusForbidden)
			return
		}
		next(w, r, s)
	}
}

// readSelection takes no empty parameter for an absent one. It is most likely an unset variable, and
// would widen the selection.
func readSelection(w http.ResponseWriter, r *http.Request, names []string) (s Selection, err error) {
	v, err := readParams(w, r, names...)
	if err != nil {
		return s, err
	}
	s.Prefix, s.SecretName = v.Get("prefix"), v.Get("secret_name")
	if !v.Has("prefix") && !v.Has("secret_name") {
		return s, errors.New("missing required parameter: prefix or secret_name")
	}
	if v.Has("prefix") && !proto.ValidKey([]byte(s.Prefix)) {
		return s, fmt.Errorf("prefix %q: expected 1 to %d bytes of UTF-8 without spaces or line breaks", s.Prefix, proto.KeyMaxBytes)
	}
	if err := credentials.CheckName(s.SecretName); v.Has("secret_name") && err != nil {
		return s, fmt.Errorf("secret_name %q: %w", s.SecretName, err)
	}
	if s.UpTo, err = strconv.ParseUint(v.Get("up_to"), 10, 64); v.Has("up_to") && (err != nil || s.UpTo == 0) {
		return s, fmt.Errorf("up_to %q: expected a token", v.Get("up_to"))
	}
	return s, nil
}

// previewBulk goes on for as long as the caller waits. It walks the whole table, so a timeout would put
// the largest leaks out of reach.
func (h *handler) previewBulk(w http.ResponseWriter, r *http.Request, s Selection) {
	preview, err := inTurn(r.Context(), h.previews, s, h.source.PreviewBulk)
	if err != nil {
		writeOutcome(w, r, err)
		return
	}
	preview.Oldest = notNil(preview.Oldest)
	writeJSON(w, preview)
}

// releaseBulk streams its progress as JSON lines, and stops when the caller hangs up. Whatever fails
// before the first slice gets a status of its own.
func (h *handler) releaseBulk(w http.ResponseWriter, r *http.Request, s Selection) {
	select {
	case h.bulk <- struct{}{}:
		defer func() { <-h.bulk }()
	default:
		fail(w, errManyBulkReleases)
		return
	}
	var written time.Time
	progress, err := h.source.ReleaseBulk(r.Context(), s, func(progress api.BulkProgress) error {
		if _, ok := h.auth.authenticate(r); !ok || callerOf(r).identity() != s.Caller {
			return errRightsChanged
		}
		if written.IsZero() {
			setStreamHeaders(w)
		} else if time.Since(written) < bulkProgressInterval {
			return nil
		}
		written = time.Now()
		return writeLine(w, jsonLine(progress))
	})
	if err != nil && written.IsZero() {
		writeOutcome(w, r, err)
		return
	}
	if progress.Done = err == nil; err != nil {
		progress.Error = describe(err)
	}
	_ = writeLine(w, jsonLine(progress)) // the client may have disconnected
}
