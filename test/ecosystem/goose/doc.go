// Package goose tests that a migration under goose runs only once, although all lock servers are down for longer than its lease.
// goose only locks and unlocks, so its work cannot be told to stop. Run it with `make goose`. It takes two minutes, nearly
// all of them idle.
package goose
