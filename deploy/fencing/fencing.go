// Package fencing gives the project's tests and tools the SQL files that are shipped to users.
//
// It is not part of the Go API.
package fencing

import _ "embed"

// PostgreSQL creates the table ticket_fences and the function ticket_fence.
//
//go:embed postgresql.sql
var PostgreSQL string

// MariaDB creates the table ticket_fences and the procedure ticket_fence. It is a script for the command-line client.
//
//go:embed mariadb.sql
var MariaDB string

// MySQL is the same as MariaDB, for MySQL.
//
//go:embed mysql.sql
var MySQL string

// StaleToken is the SQLSTATE with which ticket_fence refuses a former holder.
const StaleToken = "TK001"
