package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Go chooses at random among the ready cases of a select, among timers that are due together, and where to begin in a
// map. Its scheduler also goes by the real clock. This file builds the workers with copies of a few files in which a
// seed decides all that. docs/internals/CLIENT-SIMULATOR.md says what to do when a new Go no longer fits.

// edit replaces the one occurrence of old in a file.
type edit struct{ pkg, file, old, new string }

var exactEdits = []edit{
	{"runtime", "rand.go", "func rand() uint64 {", `func rand() uint64 {
	if simulationSeed != 0 && getg().bubble != nil {
		simulationDraws++
		return simulationRand(simulationDraws)
	}`},
	// A map's order goes by the virtual time. So a change that only reads a map once more shifts no later draw.
	{"runtime", "rand.go", "func maps_rand() uint64 {", `func maps_rand() uint64 {
	if bubble := getg().bubble; simulationSeed != 0 && bubble != nil {
		return simulationRand(uint64(bubble.now))
	}`},
	{"runtime", "rand.go", "\nvar readRandomFailed bool\n", `
var readRandomFailed bool

var simulationSeed, simulationDraws uint64

//go:linkname setSimulationSeed
func setSimulationSeed(seed uint64) { simulationSeed, simulationDraws = seed, 0 }

//go:nosplit
func simulationRand(n uint64) uint64 {
	x := simulationSeed*0x9e3779b97f4a7c15 + n*0xa0761d6478bd642f
	hi, lo := bits.Mul64(x, x^0xe7037ed1a0b428db)
	return hi ^ lo
}
`},
	{"runtime", "select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"},
	{"runtime", "time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"},
	// No goroutine is preempted, and the global queue gets no turn by a count that began before the run.
	{"runtime", "proc.go", "pd.schedwhen+forcePreemptNS <= now {", "simulationSeed == 0 && pd.schedwhen+forcePreemptNS <= now {"},
	{"runtime", "proc.go", "pp.schedtick%61 == 0 ", "simulationSeed == 0 && pp.schedtick%61 == 0 "},
	// The runtime's own goroutines wake by the real clock, and must not push one of the run to the end of the queue.
	{"runtime", "proc.go", "func runqput(pp *p, gp *g, next bool) {", `func runqput(pp *p, gp *g, next bool) {
	next = next && (simulationSeed == 0 || gp.bubble != nil)`},
	// The client's clock begins at the machine's uptime, which decides when renewals fall due.
	{"ticketing/client", "clock_linux.go", "return time.Duration(t.Nano())", "return time.Hour + time.Duration(time.Now().UnixNano())%(1000*time.Hour)"},
}

// overlay maps the paths of source files to those of their replacements, as the go command's -overlay does.
type overlay struct{ Replace map[string]string }

func readOverlay(flag string) (o overlay, err error) {
	text, err := os.ReadFile(strings.TrimPrefix(flag, "-overlay="))
	if err != nil {
		return o, err
	}
	return o, json.Unmarshal(text, &o)
}

// write returns the flag for the go command.
func (o overlay) write(dir string) (flag string, err error) {
	text, err := json.Marshal(o)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "workers.json")
	return "-overlay=" + file, os.WriteFile(file, text, 0o600)
}

// apply adds an edit to o, on top of any that o has for the same file. It keeps the copy in dir.
func (o overlay) apply(e edit, dir string) error {
	pkgDir, err := exec.Command("go", "list", "-f", "{{.Dir}}", e.pkg).Output()
	if err != nil {
		return fmt.Errorf("find package %s: %w", e.pkg, err)
	}
	original := filepath.Join(strings.TrimSpace(string(pkgDir)), e.file)
	source := original
	if earlier, ok := o.Replace[original]; ok {
		source = earlier
	}
	text, err := os.ReadFile(source)
	if err != nil {
		return err
	}
	if n := strings.Count(string(text), e.old); n != 1 {
		return fmt.Errorf("%s has %q %d times", original, e.old, n)
	}
	o.Replace[original] = filepath.Join(dir, "exact-"+filepath.Base(e.pkg)+"-"+e.file)
	return os.WriteFile(o.Replace[original], []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o600)
}
