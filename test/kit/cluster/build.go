package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"ticketing/test/kit/need"
)

var (
	builds sync.Map // package and flags -> func() (string, error)
	// Tests may leave the module with t.Chdir.
	startDir, _ = os.Getwd()
)

// Build compiles the main package pkg with the given flags of go build, once per test
// binary, and returns the program's path. That can take minutes, so it counts as need.Slow.
func Build(t testing.TB, pkg string, flags ...string) string {
	t.Helper()
	need.Slow(t)
	once, _ := builds.LoadOrStore(fmt.Sprint(pkg, flags), sync.OnceValues(func() (string, error) { return Compile(pkg, flags...) }))
	program, err := once.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// Compile is Build for examples, and builds on every call. The program goes beside
// the test binary, where go test removes it.
func Compile(pkg string, flags ...string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(filepath.Dir(self), "build")
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, path.Base(pkg))
	// A dozen test binaries want ticketd, and go build would link it for each. go run keeps
	// what it has linked in the build cache, so let it copy the program in place of running it.
	copyProgram := `-exec=sh -c 'cp "$0" "$COPY_TO"'`
	cmd := exec.Command("go", slices.Concat([]string{"run", "-buildvcs=false", "-trimpath", copyProgram}, flags, []string{pkg})...)
	cmd.Dir = startDir
	cmd.Env = append(os.Environ(), "COPY_TO="+program, "CGO_ENABLED=0") // as shipped, also under the race detector
	_, err = run(cmd)
	return program, err
}
