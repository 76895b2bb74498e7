// Package recovery checks that the scenarios in client/testdata/recovery catch the bugs in bugs/.
// It has only tests, which make recovery-canary runs. It is not part of the Go API.
package recovery
