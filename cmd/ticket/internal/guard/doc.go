// Package guard runs a command so that neither it nor anything it starts works on
// after a deadline, even if the calling process is killed or stopped.
//
//	ticket ─┬─ lock-guard ── command ── its descendants
//	        └─ lock-witness (only in the foreground of a terminal)
//
// Both helpers are this program under another name; see Main. The guard enforces
// the deadline and delivers signals. If it dies, ticket adopts its children and kills them. The witness stands in the command's process
// group and reports the signals that the group receives.
//
// machine.go makes the guard's decisions, guard.go carries them out, and job.go is
// ticket's side. docs/CLI.md and docs/reference/SUPERVISION.md describe the behaviour.
package guard
