// Package pipelines runs the pipelines of docs/CI.md and docs/examples/ci with tools that imitate the CI systems,
// against the server that the page starts.
//
// The script "run" installs those tools, and gives the test a network of its own. The tests of cmd/ticket cancel, retry and kill
// the page's jobs.
package pipelines
