package operate

import (
	"net/url"
	"testing"

	"ticketing/cmd/ticket/internal/remote"
)

// Standalone servers have nothing that tells them apart, and one's tokens say nothing about another's locks.
func TestABulkReleaseStaysWithTheStandaloneServerOfItsPreview(t *testing.T) {
	previewed, other := url.URL{Host: "previewed"}, url.URL{Host: "other"}
	c := clusterClient{admin: &remote.AdminClient{Servers: []url.URL{other, previewed}}, known: &remote.ServerStatus{Server: previewed}}
	if got := c.candidates(); len(got) != 1 || got[0].given != previewed {
		t.Errorf("it may go to %v", got)
	}
}
