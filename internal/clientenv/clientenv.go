// Package clientenv reads the settings that every client takes from the environment.
//
// It is shared by the Go client and ticket, and is not part of the client's stable API.
package clientenv

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// DefaultAddr is the address of the server if none is given.
const DefaultAddr = "127.0.0.1:5225"

// Settings say how to reach the servers.
type Settings struct {
	SecretsDir string   // TICKET_SECRETS_DIR, for ReadFolder; the other settings win over its files
	Addrs      []string // TICKET_ADDR; nil if it is unset
	SecretFile string   // TICKET_AUTH_TOKEN_FILE; empty if there is no secret
	TLS, NoTLS bool     // TICKET_TLS is true, or is false; neither if it is unset
	CAFile     string   // TICKET_TLS_CA; empty for the system's certificates. It does not turn TLS on
}

// Read reads the variables. It opens no file.
func Read() (s Settings, err error) {
	if list := get("TICKET_ADDR"); list != "" {
		if s.Addrs, err = Addrs("TICKET_ADDR", strings.Split(list, ",")); err != nil {
			return Settings{}, err
		}
	}
	switch value := get("TICKET_TLS"); strings.ToLower(value) {
	case "true", "1", "yes":
		s.TLS = true
	case "false", "0", "no":
		s.NoTLS = true
	case "":
	default:
		return Settings{}, fmt.Errorf("TICKET_TLS %q: expected true, 1, yes, false, 0 or no", value)
	}
	s.SecretFile, s.CAFile = expandHome(get("TICKET_AUTH_TOKEN_FILE")), expandHome(get("TICKET_TLS_CA"))
	s.SecretsDir = get("TICKET_SECRETS_DIR")
	return s, nil
}

func get(name string) string { return Clean(os.Getenv(name)) }

// Clean returns a variable's value without the CR of a Windows line end. For a blank value it
// returns "", which means that the variable counts as unset.
func Clean(value string) string {
	if strings.TrimSpace(value) == "" {
		return ""
	}
	return strings.TrimSuffix(value, "\r")
}

// expandHome replaces a leading ~/, which no shell has done in a unit file or a crontab.
func expandHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if current, err := user.Current(); err == nil {
			return filepath.Join(current.HomeDir, rest)
		}
	}
	return path
}

// SplitList forgives white space, a byte order mark and empty items in a list that has
// already been split at its commas.
func SplitList(list []string) []string {
	return strings.FieldsFunc(strings.Join(list, " "), func(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' })
}

// Addrs returns the addresses in list (see SplitList), each once. Errors begin with source,
// the flag or variable that list comes from.
func Addrs(source string, list []string) (addrs []string, err error) {
	for _, addr := range SplitList(list) {
		if err := checkAddr(addr); err != nil {
			return nil, fmt.Errorf("%s %q: %w", source, addr, err)
		}
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%s is empty: expected HOST:PORT", source)
	}
	return addrs, nil
}

func checkAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || strings.ContainsAny(host+port, `/;"'=@#`) {
		return errors.New("expected HOST:PORT, such as 10.0.0.1:5225 or [::1]:5225, with commas between several")
	}
	return CheckPort(port)
}

// CheckPort returns an error if nothing could listen at port.
func CheckPort(port string) error {
	if n, err := net.LookupPort("tcp", port); err != nil || n == 0 {
		return errors.New("the port must be a number from 1 to 65535")
	}
	return nil
}

// ErrInClear says why a secret was kept out of an HTTP request.
var ErrInClear = errors.New(`a secret is sent to another machine in clear only if you write http:// before the server's address; ` +
	`or else use TLS`)

// IsLocal reports whether a host, without a port, is this machine.
func IsLocal(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}
