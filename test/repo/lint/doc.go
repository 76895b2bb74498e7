// Package lint checks the repository's own rules on the files that git tracks: which
// imports are prohibited, what deterministic packages must avoid, and that the
// documentation names only things that exist. rules_test.go lists the rules.
package lint
