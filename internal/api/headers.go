package api

// ChangeHeader must be 1 in each request that changes something. A page of another
// site cannot make a browser send it.
const ChangeHeader = "Ticketd-Admin"

// SecretsChallenge is the WWW-Authenticate header of a server that accepts client secrets.
const SecretsChallenge = `Bearer realm="clients"`
