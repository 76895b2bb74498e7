package main

import (
	"net/http"
	"net/url"
	"strconv"
)

// Run releases a lock regardless of its holder.
func (f *forceFlags) Run(g *globals, out *output) error {
	if _, err := g.ask(http.MethodPost, "/locks/release", url.Values{"key": {string(f.Key)}}); err != nil {
		return err
	}
	return out.result(struct {
		Key      string `json:"key"`
		Released bool   `json:"released"`
	}{string(f.Key), true}, "%s is released\n", printable(string(f.Key)))
}

// Run replaces a store.
func (f *replaceFlags) Run(g *globals, out *output) error {
	query := url.Values{"node": {strconv.Itoa(f.Node)}, "store": {f.Store}}
	if f.Force {
		query.Set("force", "true")
	}
	if _, err := g.ask(http.MethodPost, "/members/replace", query); err != nil {
		return err
	}
	return out.result(struct {
		Node  int    `json:"node"`
		Store string `json:"store"`
	}{f.Node, f.Store}, "node %d now uses store %s\n", f.Node, f.Store)
}

// Run activates the newest rules.
func (*upgradeFlags) Run(g *globals, out *output) error {
	if _, err := g.ask(http.MethodPost, "/upgrade", nil); err != nil {
		return err
	}
	return out.result(struct {
		Upgraded bool `json:"upgraded"`
	}{true}, "the newest rules are active\n")
}
