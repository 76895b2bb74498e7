// Package chosen is imported by code that has random mutants compiled in. It says which of them
// are enabled, and records which a test has reached. It is not part of the Go API.
package chosen

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

const (
	// EnableVariable lists the enabled mutants as FUNCTION:MUTANT, both by number, with spaces between them.
	EnableVariable = "RANDOM_MUTANTS"
	// ReachedVariable names a file of Max bytes that takes the place of Reached.
	ReachedVariable = "RANDOM_MUTANTS_REACHED"
	// Max is above the number of every mutant and function. Numbers start at 1.
	Max = 1 << 14
)

// In has the enabled mutant of each function, or 0.
var In [Max]int

// Reached has a 1 for each mutant whose original statement has run.
var Reached = new([Max]byte)

func init() {
	for pair := range strings.FieldsSeq(os.Getenv(EnableVariable)) {
		var function, mutant int
		_, err := fmt.Sscanf(pair, "%d:%d", &function, &mutant)
		must(err)
		In[function] = mutant
	}
	if name := os.Getenv(ReachedVariable); name != "" {
		// With a mapped file, the tests need no code that writes it out at their end.
		file, err := os.OpenFile(name, os.O_RDWR, 0)
		must(err)
		defer file.Close()
		mapped, err := syscall.Mmap(int(file.Fd()), 0, Max, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
		must(err)
		Reached = (*[Max]byte)(mapped)
	}
}

func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("BUG: the environment of a random mutant: %v", err))
	}
}
