// Package remote reaches the servers that ticket's global flags name. Globals dials their ports for locks. AdminClient
// talks to their HTTP API and finds the leader. Both kinds of failure get their advice here.
package remote
