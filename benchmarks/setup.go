package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/clientenv"
)

// Setup says what a run has measured, so that its result can be judged later.
type Setup struct {
	Label     string    `json:"label,omitempty"` // the user's
	Time      time.Time `json:"time"`
	Generator Generator `json:"generator"`
	Server    Server    `json:"server"`
	// Load has the values of the flags that shape the load, by their names. A flag that is off or 0 is left out.
	Load map[string]string `json:"load"`
}

// Generator is the program that has made the load, and its machine.
type Generator struct {
	Version string `json:"version"`
	Host    string `json:"host"`
	CPUs    int    `json:"cpus"`
}

// Server is the target of a load, as it has described itself before the run.
type Server struct {
	Target   string            `json:"target"`
	Addrs    []string          `json:"addrs"`
	Version  string            `json:"version,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	// Unknown says why the version or some settings are missing.
	Unknown string `json:"unknown,omitempty"`
}

// StatusAccess says how to ask ticketd for its version and settings, which only its HTTP API tells.
type StatusAccess struct {
	Addr        string // empty: the usual port of the leader's host, if the load goes to the usual port too
	AdminSecret []byte // nil: the client secret, if the server has a rights file
}

const (
	usualLockPort = "5225"
	usualHTTPPort = "5280"
)

// describer is a driver whose server can be asked about itself on a new connection.
type describer interface {
	describe(nc net.Conn, c *conn) (Server, error)
}

// Describe returns the setup of a run that is about to load leader. A server that tells nothing is no reason not to
// measure it, so that is no error. The caller fills in the label and the generator's version.
func (c *Config) Describe(ctx context.Context, leader Endpoint, access StatusAccess) *Setup {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	var server Server
	var err error
	if c.Target == "ticketd" {
		server, err = c.describeTicketd(ctx, leader, access)
	} else if d, ok := c.driver().(describer); ok {
		err = c.probe(ctx, leader, func(nc net.Conn, cn *conn) (err error) {
			server, err = d.describe(nc, cn)
			return err
		})
	}
	if err != nil {
		server.Unknown = err.Error()
	}
	server.Target = c.Target
	server.Addrs = c.Addrs
	host, _ := os.Hostname() // it stays empty if it is not known
	return &Setup{
		Time:      time.Now().UTC().Truncate(time.Millisecond),
		Generator: Generator{Host: host, CPUs: runtime.NumCPU()},
		Server:    server,
		Load:      c.loadFlags(),
	}
}

func (c *Config) describeTicketd(ctx context.Context, leader Endpoint, access StatusAccess) (Server, error) {
	addr := access.Addr
	if addr == "" {
		// Beside a port that is not the usual one, the usual HTTP port may well be another server's.
		host, port, _ := net.SplitHostPort(leader.addr)
		if port != usualLockPort {
			return Server{}, errors.New("give the address of its HTTP API with --http")
		}
		addr = net.JoinHostPort(host, usualHTTPPort)
	}
	scheme := "http://"
	if c.TLS != nil {
		scheme = "https://"
	}
	if strings.Contains(addr, "://") {
		scheme = ""
	}
	transport := &http.Transport{TLSClientConfig: c.TLS.Clone(), DisableKeepAlives: true}
	var status api.Status
	ask := func(secret []byte) error {
		if host, _, _ := net.SplitHostPort(addr); secret != nil && scheme == "http://" && !clientenv.IsLocal(host) {
			return clientenv.ErrInClear
		}
		return api.HTTPClient{Do: transport.RoundTrip, Secret: string(secret)}.GetJSON(ctx, scheme+addr+"/status", &status)
	}
	// The client secret goes only to a server that says it takes those. Any other would log it as a wrong secret.
	err := ask(access.AdminSecret)
	if refusal, ok := errors.AsType[api.ResponseError](err); ok && refusal.TakesClientSecrets && access.AdminSecret == nil {
		err = ask(c.Secret)
	}
	if refusal, ok := errors.AsType[api.ResponseError](err); ok && refusal.Code == http.StatusUnauthorized {
		return Server{}, fmt.Errorf("%s requires the admin secret: give --admin-token-file, or a host's --secrets-dir", addr)
	}
	if err != nil {
		return Server{}, fmt.Errorf("%w; check --http", err)
	}
	settings := map[string]string{"voters": strconv.Itoa(len(api.Voters(status.Members))), "memory": strconv.FormatBool(!status.Durable)}
	maps.Copy(settings, status.Settings)
	return Server{Version: status.Version, Settings: settings}, nil
}

func (c *Config) loadFlags() map[string]string {
	flags := map[string]string{}
	for name, value := range map[string]any{
		"rate": strconv.FormatFloat(c.Rate, 'f', -1, 64), "conns": c.Conns, "pipeline": c.Pipeline, "threads": c.threads(),
		"for": c.For, "warm-up": c.WarmUp, "keys": c.Keys, "key-length": c.keyLength(), "lease": c.lease(), "hold-time": c.HoldTime,
		"tls": c.TLS != nil, "redis-wait": c.RedisWait, "set": c.Set, "vain": c.TimeoutPercent, "vain-wait": c.TimeoutWait,
		"hold": c.Hold, "extended": c.Extended, "notes": c.Notes,
	} {
		if text := fmt.Sprint(value); text != "0" && text != "0s" && text != "false" {
			flags[name] = text
		}
	}
	if c.Wire == 3 {
		flags["wire"] = "3"
	}
	if c.Hold > 0 {
		delete(flags, "for")
	}
	return flags
}

// Rate is that of an open loop, or 0.
func (s *Setup) Rate() float64 { return s.number("rate") }

func (s *Setup) number(flag string) float64 {
	n, _ := strconv.ParseFloat(s.Load[flag], 64)
	if n > 0 && n <= math.MaxInt32 {
		return n
	}
	return 0 // it is left out, or the log has been tampered with
}

// Fact is one thing that a Setup says.
type Fact struct{ Group, Name string }

// The groups of facts.
const (
	AboutServer   = "server"
	AboutLoad     = "load"
	AboutSettings = "settings"
)

// Facts returns what must be equal for two runs to be of one system under one kind of load. That leaves out the
// label, the time, the generator, and the rate.
func (s *Setup) Facts() map[Fact]string {
	facts := map[Fact]string{
		{AboutServer, "target"}:    s.Server.Target,
		{AboutServer, "addresses"}: strings.Join(slices.Sorted(slices.Values(s.Server.Addrs)), ", "),
		{AboutServer, "version"}:   s.Server.Version,
	}
	for name, value := range s.Server.Settings {
		facts[Fact{AboutSettings, name}] = value
	}
	for name, value := range s.Load {
		facts[Fact{AboutLoad, name}] = value
	}
	delete(facts, Fact{AboutLoad, "rate"})
	return facts
}

// SortedFacts returns each fact that occurs in some of the maps: first those about the server, then the load, then the settings.
func SortedFacts(all ...map[Fact]string) (facts []Fact) {
	for _, m := range all {
		facts = slices.AppendSeq(facts, maps.Keys(m))
	}
	groups := []string{AboutServer, AboutLoad, AboutSettings}
	slices.SortFunc(facts, func(a, b Fact) int {
		return cmp.Or(slices.Index(groups, a.Group)-slices.Index(groups, b.Group), strings.Compare(a.Name, b.Name))
	})
	return slices.Compact(facts)
}

// String names the server for people.
func (s Server) String() string {
	text := strings.TrimSpace(s.Target+" "+s.Version) + " at " + strings.Join(s.Addrs, ",")
	if s.Unknown != "" {
		text += "\nnot all its settings are recorded: " + s.Unknown
	}
	return text
}
