package operate

import (
	"net/http"
	"net/url"
	"strconv"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
)

// Run releases a lock regardless of its holder.
func (f *ForceFlags) Run(a *remote.AdminClient, out *output.Streams) error {
	if f.Key == nil {
		return f.releaseBulk(a, out)
	}
	key := string(*f.Key)
	query := url.Values{"key": {key}}
	if f.Token != nil {
		query.Set("token", strconv.FormatUint(*f.Token, 10))
	}
	if err := a.Change(out, "/locks/release", query); err != nil {
		return err
	}
	return out.Result(struct {
		Key      string `json:"key"`
		Released bool   `json:"released"`
	}{key, true}, "%s is released\n", output.Printable(key))
}

// Run replaces a store.
func (f *ReplaceFlags) Run(a *remote.AdminClient, out *output.Streams) error {
	// Scripts run this command on a member, whatever their --addr.
	switch local := (url.URL{Scheme: a.Servers[0].Scheme, Host: "127.0.0.1:" + remote.DefaultHTTPPort}); {
	case a.Guessed && a.Folder.GivesAddresses:
		a.Servers = remote.AppendNew(a.Servers, local)
	case a.Guessed:
		a.Servers, a.Doubtful = []url.URL{local}, a.Doubtful || a.Servers[0] != local
	}
	query := url.Values{"node": {strconv.Itoa(f.Node)}, "store": {f.Store}}
	if f.Force {
		query.Set("force", "true")
	}
	server, err := a.Post("/members/replace", query)
	if remote.ResponseCode(err) == http.StatusServiceUnavailable { // begun, perhaps, and safe to repeat
		if c, unreachable := meetCluster(a, out); unreachable == nil {
			_, err = c.converge(http.MethodPost, "/members/replace", query)
			server = c.answered
		}
	}
	if err != nil {
		return a.Explain(err)
	}
	a.Announce(out, server)
	return out.Result(struct {
		Node  int    `json:"node"`
		Store string `json:"store"`
	}{f.Node, f.Store}, "node %d now uses store %s\n", f.Node, f.Store)
}
