// Package hold has the commands of ticket that hold locks: run, acquire, renew and release, and key, which names a
// lock for them. Start reading at run.go. Package guard supervises the command of run, and package pool reads --pool.
package hold
