// Package exit decides how ticket ends. A command returns an error that carries its exit code and the reason for
// --json, and Report prints it. The signals that interrupt a command are caught here too.
package exit
