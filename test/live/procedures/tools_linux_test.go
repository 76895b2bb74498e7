package procedures

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"ticketing/test/kit/need"
)

// commandBlocks returns the blocks of a page that have commands. The others show output.
func commandBlocks(t *testing.T, page string) map[string][][]string {
	commands := map[string][][]string{}
	for heading, blocks := range readBlocks(t, page) {
		for _, lines := range blocks {
			if prompt.MatchString(lines[0]) {
				commands[heading] = append(commands[heading], lines)
			}
		}
	}
	return commands
}

// toolsPackage is the contents of the Debian package, which is built once for all tests.
var toolsPackage = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "tools")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	build := exec.Command("../../../deploy/packaging/tools", "0.trial", dir, "linux_"+runtime.GOARCH)
	build.Env = append(os.Environ(), "GZIP_LEVEL=1")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	return os.ReadFile(filepath.Join(dir, "ticketd-tools_0.trial_"+runtime.GOARCH+".deb"))
})

// installTools follows lines that install the package ticketd-tools on the operator's machine.
func (r *reader) installTools(lines []string) {
	need.Program(r.t, "dpkg")
	deb, err := toolsPackage()
	r.must(err)
	r.write(r.network.path("/run/home/root/ticketd-tools_0.trial.deb"), string(deb), 0o644)
	// These name users that the machines lack, and a log that they share with the host.
	r.network.run(root, "rm -f /var/lib/dpkg/statoverride /etc/dpkg/dpkg.cfg; echo log /dev/null >/etc/dpkg/dpkg.cfg")
	for _, line := range lines {
		if command, needsRoot := strings.CutPrefix(line, "$ sudo "); needsRoot {
			r.network.run(root, "%s", command)
		} else {
			r.follow([]string{line})
		}
	}
}
