package api

import (
	"math"
	"time"
)

// MemberList is the response to /members: the list in force, as far as this node has applied the log.
type MemberList struct {
	Cluster string         `json:"cluster"`
	Members []ListedMember `json:"members"` // by rising number
	Change  *Change        `json:"change"`  // nil: none is under way
}

// ListedMember is one line of a member list. An empty address is one that the member does not have.
type ListedMember struct {
	Node  int  `json:"node"`
	Voter bool `json:"voter"`
	// Store is the ID of its store, or empty if the member has never connected.
	Store  string `json:"store"`
	Client string `json:"client"`
	Peer   string `json:"peer"`
	HTTP   string `json:"http"`
	TLS    string `json:"tls"`
	Wire3  string `json:"wire3"`
}

// MemberPlan is the response to a change of the members.
type MemberPlan struct {
	// Done is false for a dry run.
	Done bool `json:"done"`
	// Members is the list that results.
	Members []ListedMember `json:"members"`
	// Advice says which clients need new settings. The texts are for people and may change.
	Advice []string `json:"advice"`
}

// Change is a change of the members that is under way.
type Change struct {
	// Phase is checking (the leader waits for the wanted voters to answer), pending (the list is
	// in the log) or spreading (it is in force, but a majority has yet to apply it).
	Phase string `json:"phase"`
	// What is for people, and may change.
	What string `json:"what"`
}

// Seconds formats a time that is still to pass, such as "9m58s". It never gives "0s" too early.
func Seconds(s float64) string { return (time.Duration(math.Ceil(s)) * time.Second).String() }
