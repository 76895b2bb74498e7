// Package active holds the run-time choice of a mutant build. It is separate from
// package mutation so that editing one bug does not recompile every mutated package. It is not
// part of the Go API.
package active

import (
	"fmt"
	"os"
	"slices"
)

// Variable is the environment variable that enables a bug in any mutant program or test.
const Variable = "TICKETD_BUG"

// Bug is the name of the enabled bug, or empty. Change it only while no mutated code runs.
var Bug = os.Getenv(Variable)

// Mutant reports whether the bugs are compiled into this program.
var Mutant bool

// Init is called by generated code at the start of a mutant program. It exits if
// Variable names an unknown bug, since every check would pass.
func Init(bugs ...string) {
	Mutant = true
	if Bug != "" && !slices.Contains(bugs, Bug) {
		fmt.Fprintf(os.Stderr, "%s: there is no bug %q\n", Variable, Bug)
		os.Exit(2)
	}
}
