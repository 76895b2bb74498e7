// Package fencing gives the project's tests and tools the SQL file that is shipped to users.
//
// It is not part of the Go API.
package fencing

import _ "embed"

// PostgreSQL creates the table ticket_fences and the function ticket_fence.
//
//go:embed postgresql.sql
var PostgreSQL string

// StaleToken is the SQLSTATE with which ticket_fence refuses a former holder.
const StaleToken = "TK001"
