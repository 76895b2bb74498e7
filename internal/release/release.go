// Package release knows the number of the release that this source is, or will become.
// deploy/packaging/set-version changes it, here and in the packages of the clients.
package release

import (
	_ "embed"
	"strings"
)

//go:embed VERSION
var file string

// Number returns a number such as "1.2.3".
func Number() string { return strings.TrimSpace(file) }
