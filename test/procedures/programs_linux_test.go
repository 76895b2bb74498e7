package procedures

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// On the machines, the test binary stands in for two programs.
func TestMain(m *testing.M) {
	program := map[string]func([]string) error{"systemctl": systemctl, "name-server": nameServer}[filepath.Base(os.Args[0])]
	if program == nil {
		os.Exit(m.Run())
	}
	if err := program(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

const (
	serviceScript = "/usr/libexec/ticketd-service"
	pidFile       = "/run/ticketd.pid"
)

// systemctl takes the steps of deploy/systemd/ticketd.service, but never restarts a server that has failed.
func systemctl(args []string) error {
	switch strings.Join(args, " ") {
	case "start ticketd", "enable --now ticketd":
		return startService()
	case "stop ticketd", "disable --now ticketd":
		return stopService()
	case "restart ticketd":
		return errors.Join(stopService(), startService())
	}
	return fmt.Errorf("the test does not know systemctl %q", args)
}

func startService() error {
	if err := exec.Command(serviceScript, "load-settings").Run(); err != nil {
		return err
	}
	settings, err := os.ReadFile("/run/ticketd.env")
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(os.Getenv("SITE"), os.Getenv("MACHINE")+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	notices, err := net.ListenPacket("unixgram", "@notify")
	if err != nil {
		return err
	}
	server := exec.Command(serviceScript, "serve")
	server.Env = append(os.Environ(), "NOTIFY_SOCKET=@notify")
	for line := range strings.Lines(string(settings)) {
		if strings.Contains(line, "=") {
			server.Env = append(server.Env, strings.ReplaceAll(strings.TrimSpace(line), `"`, ""))
		}
	}
	server.Stderr = log
	server.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: serviceID, Gid: serviceID}}
	if err := server.Start(); err != nil {
		return err
	}
	go func() { _, _ = server.Wait(), notices.Close() }()
	for notice := make([]byte, 1024); !strings.Contains(string(notice), "READY=1"); {
		if _, _, err := notices.ReadFrom(notice); err != nil {
			return errors.New("the server has exited")
		}
	}
	return errors.Join(os.WriteFile(pidFile, []byte(strconv.Itoa(server.Process.Pid)), 0o644), exec.Command(serviceScript, "record-start").Run())
}

func stopService() error {
	text, err := os.ReadFile(pidFile)
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(string(text))
	if err != nil {
		return err
	}
	for signal := syscall.SIGTERM; syscall.Kill(pid, signal) == nil; signal = 0 {
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

// nameServer returns once it listens, and leaves a child that answers.
func nameServer(args []string) error {
	if slices.Equal(args, []string{"child"}) {
		conn, err := net.FilePacketConn(os.Stdin)
		if err != nil {
			return err
		}
		return answerLookups(conn)
	}
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(nameServerIP), Port: 53})
	if err != nil {
		return err
	}
	child := exec.Command(os.Args[0], "child")
	if child.Stdin, err = conn.File(); err != nil {
		return err
	}
	return child.Start()
}

var machineName = regexp.MustCompile(`^([a-e](?:\.new)?)\.example\.$`)

func answerLookups(conn net.PacketConn) error {
	for packet := make([]byte, 1500); ; {
		n, from, err := conn.ReadFrom(packet)
		if err != nil {
			return err
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Response, m.Authoritative, m.Additionals = true, true, nil
		var hosts []string
		question := m.Questions[0]
		if match := machineName.FindStringSubmatch(question.Name.String()); match != nil {
			hosts = match[1:]
		} else if shared, err := os.ReadFile(filepath.Join(os.Getenv("SITE"), "shared")); err == nil && question.Name.String() == sharedName+"." {
			hosts = strings.Fields(string(shared))
		} else {
			m.RCode = dnsmessage.RCodeNameError
		}
		for _, host := range hosts {
			if question.Type == dnsmessage.TypeA {
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
					Body: &dnsmessage.AResource{A: netip.MustParseAddr(addressOf(host)).As4()}})
			}
		}
		if answer, err := m.Pack(); err == nil {
			_, _ = conn.WriteTo(answer, from) // its machine may be gone
		}
	}
}
