package main

import (
	"net/http"
	"net/url"
	"strconv"

	"ticketing/cmd/ticket/internal/output"
)

// Run releases a lock regardless of its holder.
func (f *forceFlags) Run(a *adminClient, out *output.Streams) error {
	if f.Key == nil {
		return f.releaseBulk(a, out)
	}
	key := string(*f.Key)
	query := url.Values{"key": {key}}
	if f.Token != nil {
		query.Set("token", strconv.FormatUint(*f.Token, 10))
	}
	if err := a.change(out, "/locks/release", query); err != nil {
		return err
	}
	return out.Result(struct {
		Key      string `json:"key"`
		Released bool   `json:"released"`
	}{key, true}, "%s is released\n", output.Printable(key))
}

// Run replaces a store.
func (f *replaceFlags) Run(a *adminClient, out *output.Streams) error {
	// Scripts run this command on a member, whatever their --addr.
	switch local := (url.URL{Scheme: a.servers[0].Scheme, Host: "127.0.0.1:" + defaultHTTPPort}); {
	case a.guessed && a.folder.givesAddresses:
		a.servers = appendNew(a.servers, local)
	case a.guessed:
		a.servers, a.doubtful = []url.URL{local}, a.doubtful || a.servers[0] != local
	}
	query := url.Values{"node": {strconv.Itoa(f.Node)}, "store": {f.Store}}
	if f.Force {
		query.Set("force", "true")
	}
	server, err := a.post("/members/replace", query)
	if responseCode(err) == http.StatusServiceUnavailable { // begun, perhaps, and safe to repeat
		if c, unreachable := meetCluster(a, out); unreachable == nil {
			_, err = c.converge(http.MethodPost, "/members/replace", query)
			server = c.answered
		}
	}
	if err != nil {
		return a.explain(err)
	}
	a.announce(out, server)
	return out.Result(struct {
		Node  int    `json:"node"`
		Store string `json:"store"`
	}{f.Node, f.Store}, "node %d now uses store %s\n", f.Node, f.Store)
}

// Run activates the newest rules.
func (*upgradeFlags) Run(a *adminClient, out *output.Streams) error {
	if err := a.change(out, "/upgrade", nil); err != nil {
		return err
	}
	return out.Result(struct {
		Upgraded bool `json:"upgraded"`
	}{true}, "the newest rules are active\n")
}
