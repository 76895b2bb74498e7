//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

var rules4Stores = recordedStores{release120, "store-rules4", fillRules4Table, observeRules4Table}

// observeJoined is observeMembers for stores of format 2, which init --address and join create.
func (s recordedStores) observeJoined(t *testing.T, v version, f *facts) {
	reserveFixtureAddrs(t)
	d, root := &deployment{t: t}, t.TempDir()
	secret := secretFile(t)
	for number := 1; number <= 3; number++ {
		d.addNode(filepath.Join(root, fmt.Sprint(number)), "--cluster", "fixture", "--cluster-secret-file", secret)
	}
	if *record {
		d.foundAndJoin([]string{fixtureAddress(1), fixtureAddress(2), fixtureAddress(3)}, v, v, v)
		d.stopAll(syscall.SIGTERM)
	}
	s.observeIn(d, v, f, root, "-joined.zip")
	var list struct {
		Members []struct {
			Node                             int
			Voter                            bool
			Store, Client, Peer, HTTP, Wire3 string
		}
	}
	require.NoError(t, json.Unmarshal(get(t, d.leader().HTTP, "/members"), &list))
	for _, m := range list.Members {
		f.add(fmt.Sprint("member ", m.Node), fmt.Sprintf("%+v", m))
	}
}

// callID returns the ID of the HTTP call that holds the key PART/called.
func callID(part string) string { return fmt.Sprintf("%032x", requestNumbers[part]) }

func fillRules4Table(d *deployment, c *client.Client, part string) {
	fillRules3Table(d, c, part)
	t, leader := d.t, d.leader()
	done, err := c.Acquire(patiently(t), part+"/done", client.WithLease(time.Hour), client.WithNote(""))
	require.NoError(t, err)
	require.NoError(t, c.ReleaseAfter(t.Context(), done.Key(), done.Token(), 10*time.Hour))
	call := "POST /acquire?lease=10h&key=" + part + "/called"
	granted, refused := request(t, leader.HTTP, call+"&call_id="+callID(part)), request(t, leader.HTTP, call+"&note=refused")
	if granted.code != http.StatusOK || refused.code != http.StatusConflict {
		t.Fatalf("want a grant and a refusal, got %s and %s", granted.body, refused.body)
	}
}

func observeRules4Table(d *deployment, f *facts) {
	t := d.t
	for _, n := range d.nodes {
		node := fmt.Sprintf("node %d: ", n.number)
		for _, l := range locksOf(n) {
			if l.Done {
				f.add(node+l.Key, "done")
			}
		}
		var story struct {
			Refusals []struct{ ID, Key, Note string }
		}
		require.NoError(t, json.Unmarshal(get(t, n.HTTP, "/locks/story?contains=/called"), &story))
		f.add(node+"refusals", story.Refusals)
	}
	observeRules3Table(d, f)
	for _, part := range storeParts {
		var answer struct {
			Tokens []string `json:"abandoned_tokens"`
		}
		require.NoError(t, json.Unmarshal(request(t, d.leader().HTTP, "POST /acquire?key="+part+"/called&abandoned="+callID(part)).body, &answer))
		f.add(part+": the tokens of an abandoned call", answer.Tokens)
	}
}
