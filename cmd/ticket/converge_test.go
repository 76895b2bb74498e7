package main

import (
	"net/url"
	"testing"
)

// Standalone servers have nothing that tells them apart, and one's tokens say nothing about another's locks.
func TestABulkReleaseStaysWithTheStandaloneServerOfItsPreview(t *testing.T) {
	previewed, other := url.URL{Host: "previewed"}, url.URL{Host: "other"}
	c := clusterClient{admin: &adminClient{servers: []url.URL{other, previewed}}, known: &serverStatus{server: previewed}}
	if got := c.candidates(); len(got) != 1 || got[0].given != previewed {
		t.Errorf("it may go to %v", got)
	}
}
