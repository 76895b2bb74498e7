package admin

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"testing"

	"ticketing/internal/api"
	"ticketing/test/fuzzseed"
)

// FuzzQuery: a query that is accepted has lost no parameter, since each narrows down what is
// listed or released, and its values are within their limits.
func FuzzQuery(f *testing.F) {
	for _, query := range fuzzseed.Queries(f, `/\S*`) {
		f.Add(query)
	}
	for _, query := range []string{"sort=-waiters&waited=1&held_for=5m&limit=3", "after=7:a:b&prefix=a", "key=k&token=", "node=2&store=ab&force=true"} {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, query string) {
		r := &http.Request{URL: &url.URL{RawQuery: query}, Body: http.NoBody}
		values, malformed := url.ParseQuery(query)
		says := func(name, got string) bool {
			return !slices.ContainsFunc(values[name], func(value string) bool { return value != got })
		}
		isNumber := func(name string, got uint64) bool {
			n, err := strconv.ParseUint(values.Get(name), 10, 64)
			return err == nil && n == got && n != 0
		}
		for _, p := range []params{locksParams, historyParams, waitersParams, watchParams, releaseParams} {
			q, err := p.parse(httptest.NewRecorder(), r)
			if err != nil {
				continue
			}
			for name := range values {
				if !slices.Contains(p.names, name) {
					t.Errorf("%q: %s is ignored", query, name)
				}
			}
			if malformed != nil || !says("key", q.Key) || !says("prefix", q.Prefix) || !says("contains", q.Contains) || p.needsKey && q.Key == "" ||
				values.Has("token") && !isNumber("token", q.Token) || q.HeldFor < 0 || q.Limit < 1 || q.Limit > max(p.limitMax, rowsDefault) {
				t.Errorf("%q is read as %+v", query, q)
			}
			if older, newer := (api.Lock{Token: 1}), (api.Lock{Token: 2}); q.Compare(older, newer) != -q.Compare(newer, older) {
				t.Errorf("%q gives no order", query)
			}
		}
		got, err := readReplacement(httptest.NewRecorder(), r)
		if err == nil && (malformed != nil || !isNumber("node", uint64(got.Node)) || !says("store", got.Store) || got.Force != (values.Get("force") == "true")) {
			t.Errorf("%q is read as %+v", query, got)
		}
	})
}
