// Package quota defines the quotas of a name in the rights file. It stands apart from package
// credentials, which reads that file, because the replica enforces them and must not depend on files.
package quota

// Quota is how much a name may use. A field is 0 if the name has no such quota.
type Quota struct {
	Keys        int `json:"max_keys,omitempty"`
	Waiters     int `json:"max_waiters,omitempty"`
	Connections int `json:"max_connections,omitempty"`
}
