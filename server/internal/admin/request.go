package admin

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// readParams returns the parameters of a route that takes those in names. It fails if any
// part of the request would go unused. Most parameters narrow a request down, so dropping
// one would list or release more than the caller asked for.
func readParams(w http.ResponseWriter, r *http.Request, names ...string) (url.Values, error) {
	return readParamsWithLists(w, r, nil, names...)
}

// readParamsWithLists is readParams for a route on which those of the names that are in lists
// may have several values.
func readParamsWithLists(w http.ResponseWriter, r *http.Request, lists []string, names ...string) (url.Values, error) {
	values, err := readQuery(w, r)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch {
		case len(names) == 0:
			return nil, fmt.Errorf("unknown parameter %q: this route takes none", name)
		case !slices.Contains(names, name):
			return nil, fmt.Errorf("unknown parameter %q: valid parameters are %s", name, strings.Join(names, ", "))
		case !slices.Contains(lists, name) && len(slices.Compact(values[name])) > 1:
			return nil, fmt.Errorf("parameter %s is given more than once", name)
		}
	}
	return values, nil
}

// ignoringParams wraps a route that always gives the same report. Scrapers and caches add
// parameters of their own to such routes, so these only have to be readable.
func ignoringParams(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := readQuery(w, r); err != nil {
			badRequest(w, err)
			return
		}
		next(w, r)
	}
}

// readQuery replaces r.URL.Query, which silently drops what it cannot parse.
func readQuery(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("invalid query: %w (in a value, write %%3B for ; and %%25 for %%)", err)
	}
	if !bodySaysNothing(w, r) {
		return nil, errors.New("this route reads no body: put the parameters in the URL (with curl, add -G)")
	}
	return values, nil
}

// bodySaysNothing also accepts the empty JSON that some HTTP libraries send with every POST.
func bodySaysNothing(w http.ResponseWriter, r *http.Request) bool {
	if r.ContentLength == 0 {
		return true
	}
	// After a refusal, the server reads the rest of the body under the same deadline.
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(readBodyTimeout)) // if this fails, so does the read
	body, err := io.ReadAll(io.LimitReader(r.Body, emptyBodyMaxBytes+1))
	if err != nil || len(body) > emptyBodyMaxBytes || !slices.Contains([]string{"", "{}", "null"}, strings.Join(strings.Fields(string(body)), "")) {
		return false
	}
	_ = conn.SetReadDeadline(time.Time{})
	return true
}

func badRequest(w http.ResponseWriter, err error) { http.Error(w, err.Error(), http.StatusBadRequest) }
