package procedures

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The users of every machine. The operator may read the secrets, and nothing else of the service.
const (
	root        = "root"
	serviceUser = "ticketd"
	operator    = "operator"

	serviceID, operatorID = 61001, 61002
)

const operatorHome = "/run/home/" + operator

// patience bounds one line of a procedure. The longest sits out the waiting period of a minute.
const patience = 3 * time.Minute

// machine is a network, mount and PID namespace. What it writes to /etc, /usr and /var/lib is its own.
type machine struct {
	site *site
	name string
	init *exec.Cmd
	env  []string // of every command, and of the service
}

// bootScript installs what the package would, and ends when the test does. $1 is the site's directory.
const bootScript = `
set -eu
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
for dir in etc usr var/lib; do
  mkdir -p /run/upper/$dir /run/work/$dir
  mount -t overlay overlay -o lowerdir=/$dir,upperdir=/run/upper/$dir,workdir=/run/work/$dir /$dir
done
rm -rf /etc/resolv.conf /etc/ticketd /var/lib/ticketd /var/lib/ticketd.started /usr/bin/ticketd /usr/bin/ticket /usr/bin/systemctl
cp -r "$1"/root/. /
chmod 755 /etc /usr
install -d -m 750 -g ticketd /etc/ticketd
for user in root ticketd operator; do install -d -m 700 -o $user /run/home/$user; done
ln -s "$1"/programs/* /usr/bin/
ip link set lo up
echo up
cat <&0 & wait # the shell must remain, to reap the orphans
`

func (s *site) boot(name string) *machine {
	m := &machine{site: s, name: name, init: exec.Command("bash", "-c", bootScript, "boot", s.dir)}
	m.init.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
	m.init.Stderr = os.Stderr
	_, err := m.init.StdinPipe() // it stays open for as long as this process lives
	s.must(err)
	out, err := m.init.StdoutPipe()
	s.must(err)
	s.must(m.init.Start())
	s.t.Cleanup(m.destroy)
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "up\n" {
		s.t.Fatalf("machine %s does not boot", name)
	}
	return m
}

// destroy ends all processes of the machine at once, and its disk with them.
func (m *machine) destroy() {
	_ = m.init.Process.Kill() // it may be destroyed already
	_ = m.init.Wait()
}

func (m *machine) pid() string { return strconv.Itoa(m.init.Process.Pid) }

// path is how the test reaches a file of the machine. Outside the machine's own directories, that is the host's file.
func (m *machine) path(name string) string { return filepath.Join("/proc", m.pid(), "root", name) }

// read returns a file of the machine, for far less than a shell costs.
func (m *machine) read(path ...string) string {
	m.site.t.Helper()
	content, err := os.ReadFile(m.path(filepath.Join(path...)))
	m.site.must(err)
	return string(content)
}

// inNetwork calls f, whose new sockets belong to the machine's network.
func (m *machine) inNetwork(f func() error) error {
	network, err := os.Open(filepath.Join("/proc", m.pid(), "ns/net"))
	if err != nil {
		return err
	}
	defer network.Close()
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // for good, so that the thread ends with this goroutine
		err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = f()
		}
		result <- err
	}()
	return <-result
}

// command returns a shell on the machine that runs script in the user's home.
func (m *machine) command(ctx context.Context, user, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", m.pid(), "--net", "--mount", "--pid",
		"setpriv", "--reuid", user, "--regid", user, "--init-groups", "bash", "-euc", "cd /run/home/"+user+"\n"+script)
	cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "SITE=" + m.site.dir, "MACHINE=" + m.name}, m.env...)
	cmd.WaitDelay = time.Second
	return cmd
}

// try returns what the script has printed.
func (m *machine) try(user, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := m.command(ctx, user, script).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) run(user, format string, args ...any) string {
	m.site.t.Helper()
	script := fmt.Sprintf(format, args...)
	out, err := m.try(user, script)
	if err != nil {
		m.site.t.Fatalf("as %s on %s: %s: %v\n%s", user, m.name, script, err, out)
	}
	return out
}
