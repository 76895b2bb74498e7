package api

// ChangeHeader must be 1 in each request that changes something. A page of another
// site cannot make a browser send it.
const ChangeHeader = "Ticketd-Admin"

// ReserveHeader marks a request for /locks/watch as an operator's own, which gets through
// when the node has no room for other watchers.
const ReserveHeader = "Ticketd-Reserve"

// SecretsChallenge is the WWW-Authenticate header of a server that accepts client secrets.
const SecretsChallenge = `Bearer realm="clients"`

// StaleHeader, as 1 in a request for a list, accepts what a node that is cut off or far behind last knew.
// In the response to such a request, it says why the list may be out of date, and is otherwise missing.
const StaleHeader = "Ticketd-Stale"
