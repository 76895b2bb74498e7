package admin

import (
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/test/kit/fuzzseed"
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

// FuzzMemberChange: a change of the members that is accepted has exactly the nodes, stores and
// address of its query, and is a dry run if the query says so.
func FuzzMemberChange(f *testing.F) {
	store := strings.Repeat("aB", 16)
	for _, query := range []string{
		"node=3", "node=3&node=2&node=03&dry_run=true", "node=2&address=e.example&store=" + store, "node=2&dry_run=",
		"node=1&address=a:1,a:2&dry_run=false", "node=2&store=" + store + "&store=ab",
	} {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, query string) {
		values, malformed := url.ParseQuery(query)
		for path, route := range memberChanges {
			c, err := route.parse(httptest.NewRecorder(), &http.Request{URL: &url.URL{RawQuery: query}, Body: http.NoBody})
			if err != nil {
				continue
			}
			nodes := map[string][]int{"/members/remove": c.Remove, "/members/set": {c.Set}, "/members/lead": {c.Lead}}[path]
			got := map[string][]string{"address": {c.Address}, "dry_run": {strconv.FormatBool(c.DryRun)}}
			for _, node := range nodes {
				got["node"] = append(got["node"], strconv.Itoa(node))
			}
			for _, id := range c.Stores {
				got["store"] = append(got["store"], hex.EncodeToString(id[:]))
			}
			for name, list := range values {
				for _, value := range list {
					switch name {
					case "node":
						value = strings.TrimLeft(value, "0")
					case "store":
						value = strings.ToLower(value)
					}
					if !slices.Contains(got[name], value) {
						t.Errorf("%s?%s: %s=%s is lost in %+v", path, query, name, value, c)
					}
				}
			}
			if malformed != nil || len(nodes) == 0 || len(nodes) > len(values["node"]) || len(c.Stores) > len(values["store"]) {
				t.Errorf("%s?%s is read as %+v", path, query, c)
			}
		}
	})
}
