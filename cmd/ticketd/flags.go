package main

import (
	"log/slog"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/help"
	"ticketing/internal/bootstrap"
	"ticketing/internal/memberlist"
)

// cli is the command line. Each flag has an environment variable (TICKETD_MAX_KEYS for
// --max-keys); the flag wins.
type cli struct {
	Serve   serveFlags   `cmd:"" help:"Run a standalone server, or with --cluster one cluster member. Logs \"ready\" once it accepts clients."`
	Check   checkFlags   `cmd:"" help:"Tell whether \"serve\" would accept these settings and files. It changes nothing, and can run beside the server."`
	Certs   certsFlags   `cmd:"" help:"Make the CA, certificates and secrets: one directory for each host, and one for clients. Run it again to add a host or to renew."`
	Init    initFlags    `cmd:"" help:"Convert a standalone server's data directory, or create that of a new cluster's member by hand (run once). \"serve --members\" creates it automatically."`
	Join    joinFlags    `cmd:"" help:"Add a member to a running cluster by hand, and create its data directory. \"serve --members\" does that automatically."`
	Recover recoverFlags `cmd:"" help:"Begin a cluster anew on one surviving member, after the loss of a majority. All locks are lost. A cluster with --memory has no store to recover, and repairs itself."`
	Version versionFlags `cmd:"" help:"Print the version and, with --data-dir, the identity of that store."`
	Help    help.Command `cmd:"" help:"Show help for a command."`

	Completion completionFlags `cmd:"" help:"Print a shell completion script."`
	Man        manFlags        `cmd:"" help:"Print the man page."`

	ShowVersion kong.VersionFlag `name:"version" env:"-" help:"Print the version."`
}

type serveFlags struct {
	Listen      string  `group:"addresses" placeholder:"HOST:PORT" help:"Address for client connections (default 127.0.0.1:5225; in a cluster, the member's configured address)."`
	HTTP        *string `group:"addresses" name:"http" placeholder:"HOST:PORT" help:"HTTP address for health, metrics, status, the web UI and lock calls from this machine; empty disables it (default 127.0.0.1:5280; in a cluster, the member's configured address). Requires --admin-token-file or --rights-file unless bound to loopback."`
	ListenTLS   string  `group:"addresses" placeholder:"HOST:PORT" help:"Address for client connections over TLS (default: disabled; in a cluster, the member's configured address). Requires --tls-cert and --tls-key."`
	Listen3     string  `group:"addresses" name:"listen3" env:"TICKETD_LISTEN3" placeholder:"HOST:PORT" help:"Address for clients using wire 3 (default: disabled; in a cluster, the member's configured address)."`
	Listen3TLS  string  `group:"addresses" name:"listen3-tls" env:"TICKETD_LISTEN3_TLS" placeholder:"HOST:PORT" help:"Address for wire 3 over TLS (default: disabled). Requires --tls-cert and --tls-key."`
	ListenHTTPS string  `group:"addresses" name:"listen-https" placeholder:"HOST:PORT" help:"Address for /acquire, /renew, /release and the probes over HTTPS (default: disabled). Requires --tls-cert and --tls-key."`

	SecretsDir     string `group:"security" type:"path" placeholder:"DIR" help:"This host's directory from \"ticketd certs\", with which all ports speak only TLS, and a standalone server listens on all interfaces. It stands in for the flags that name certificates and secrets, and --http serves HTTPS (default: none)."`
	AuthTokenFile  string `group:"security" type:"path" placeholder:"FILE" help:"Client secrets, one per line; any is accepted. In all secret files, a line that starts with # is a comment. This or --rights-file is required unless bound to loopback (default: none)."`
	AdminTokenFile string `group:"security" type:"path" placeholder:"FILE" help:"Admin secrets for --http, one per line, sent as Authorization: Bearer SECRET (default: none)."`
	RightsFile     string `group:"security" type:"path" placeholder:"FILE" help:"TOML file of named client secrets, the key prefixes that each may read or write, and its quotas. With it, every port requires a secret, on loopback too (default: none)."`
	TLSCert        string `group:"security" type:"path" placeholder:"FILE" help:"Certificate chain for --listen-tls, --listen3-tls and --listen-https, in PEM. Secret and certificate files are reloaded when they change and on SIGHUP."`
	TLSKey         string `group:"security" type:"path" placeholder:"FILE" help:"Private key for --tls-cert, in PEM."`
	Insecure       bool   `group:"security" help:"Allow non-loopback addresses and reverse proxies without secrets: anyone who can reach the port can acquire and release any lock."`
	AllowPlainHTTP bool   `group:"security" name:"allow-plain-http" help:"Serve lock calls on --http to other machines too, although their secrets then travel in clear. With --insecure, a standalone server that has no client secrets needs no admin secret either."`

	DataDir       string         `group:"store" default:"./data" type:"path" placeholder:"DIR" help:"Data directory, created on first start (default ./data)."`
	Memory        bool           `group:"store" help:"Keep all state in memory: faster, but all locks are lost when the server ends, or a majority of a cluster at once. A cluster then repairs itself; it requires --members and --max-lease."`
	RequireStore  bool           `group:"store" help:"Fail if --data-dir contains no store instead of creating one."`
	TokenFloor    uint64         `group:"store" placeholder:"N" help:"Once this server leads, tokens are above N. They are also above a seed that is derived from the current time in microseconds. A new cluster takes the highest that any founder has. At most 2^64 - 2^53 (default 0)."`
	GrantAfter    *time.Duration `group:"store" placeholder:"DURATION" help:"If the server may have forgotten locks, because its store is new or a copy or it runs with --memory, grant nothing for this long, so that their leases can end. Give the longest lease in use; if --max-lease is longer, that counts instead. After an outage of 25s it waits too, but for 30s at most, so this can stay set, except in a cluster with --memory. A new cluster takes the longest that any founder has. 0 says that no forgotten lock is held, and ends a wait, so do not leave that set (default: --max-lease, or else 30s; no wait on loopback ports on which no lock can be held)."`
	StayOnVersion bool           `group:"store" help:"Do not switch to newer rules automatically, so that the previous release can still take over. On one member it holds for the whole cluster."`

	Cluster           string        `group:"cluster" placeholder:"NAME" help:"Run as a member of this cluster. Without --members, the store must exist."`
	Standalone        bool          `group:"cluster" help:"Let a server without --cluster start on a new store, although --secrets-dir was made for several hosts. Without it that is refused, because separate servers grant the same keys."`
	Members           string        `group:"cluster" placeholder:"HOST,..." help:"All machines of the cluster, this one included. A machine without a store joins them, or takes back its place. If all three or five answer and belong to no cluster, they found one; with --memory, a majority is enough. Once there is a store, its list wins. For other ports than 5225, 5226 and 5280, give entries of the form CLIENT,PEER[,http=A][,tls=A][,wire3=A] with spaces between them (default: none)."`
	Address           string        `group:"cluster" placeholder:"HOST" help:"This machine's entry in --members (default: the one that resolves to an address of this machine)."`
	ListenPeer        string        `group:"cluster" placeholder:"HOST:PORT" help:"Address for connections from other members (default: the member's configured address)."`
	Peer              []string      `group:"cluster" sep:" " placeholder:"N=ADDRESS" help:"Dial member N here instead of at its listed address; for this member's own number, listen here. ADDRESS is HOST:PORT of the peer port, or as for \"ticketd join --address\". Needed only while most addresses in the list are wrong. Once the list gives N another address, that comes first. May be repeated (default: none)."`
	ClusterSecretFile string        `group:"cluster" type:"path" placeholder:"FILE" help:"Cluster secrets, one per line. The first is sent, any is accepted. Required unless bound to loopback (default: none)."`
	PeerTLSCert       string        `group:"cluster" name:"peer-tls-cert" type:"path" placeholder:"FILE" help:"PEM certificate chain for connections between members, which enables mutual TLS. Set it on all members or on none. Must be valid for server and client authentication (default: no TLS)."`
	PeerTLSKey        string        `group:"cluster" name:"peer-tls-key" type:"path" placeholder:"FILE" help:"Private key for --peer-tls-cert, in PEM."`
	PeerTLSCA         string        `group:"cluster" name:"peer-tls-ca" type:"path" placeholder:"FILE" help:"PEM certificates of the CAs that sign the members' certificates."`
	Heartbeat         time.Duration `group:"cluster" default:"100ms" placeholder:"DURATION" help:"Interval between leader heartbeats (default ${default})."`
	ElectionTimeout   time.Duration `group:"cluster" default:"500ms" placeholder:"DURATION" help:"Time without a heartbeat before an election starts; at least three times --heartbeat (default ${default})."`

	TrustedProxies []string `group:"proxies" placeholder:"ADDRESS" help:"IP addresses and CIDR ranges of the proxies that may name the real client, with the PROXY protocol or X-Forwarded-For. Requires the same secrets as an address beyond loopback (default: none)."`
	HTTPHost       []string `group:"proxies" name:"http-host" placeholder:"NAME" help:"Further host names under which HTTP requests reach this server, such as a proxy's (default: none)."`

	WaitZero            string `group:"locks" enum:"try,block" default:"try" placeholder:"try|block" help:"Meaning of wait=0 in an acquire: \"try\" returns immediately, \"block\" waits forever (default ${default})."`
	ReleaseOnDisconnect bool   `group:"locks" help:"Release locks when their connection closes, so the next holder may start before the last one notices. This voids the clients' promise that a lock is valid until its deadline. Third-party clients sometimes close healthy connections."`

	MaxLease time.Duration `group:"limits" placeholder:"DURATION" help:"Refuse every lease, renewal and delayed release that is longer than this. Shorten the clients' leases first: their default is 30s. A new store grants nothing for this long, as with --grant-after, and so does a server or cluster with --memory that starts afresh. In a cluster, set it on all members (default: no limit)."`

	MaxKeys          uint32 `group:"limits" default:"1000000" placeholder:"N" help:"Maximum number of held keys, counting a shared key once for each holder (default ${default})."`
	MaxWaiters       uint32 `group:"limits" default:"1000000" placeholder:"N" help:"Maximum number of waiting acquires, over all keys, counting a key set once for each key (default ${default})."`
	MaxWaitersPerKey uint32 `group:"limits" default:"65536" placeholder:"N" help:"Maximum number of waiting acquires per key (default ${default})."`
	MaxHTTPWaiters   uint32 `group:"limits" name:"max-http-waiters" default:"10000" placeholder:"N" help:"Maximum number of waiting HTTP calls on this node (default ${default})."`
	MaxClientWatches uint32 `group:"limits" default:"100000" placeholder:"N" help:"Maximum number of watches of client libraries, which all wait at the leader. At the limit, a new one takes the place of one of the name that has the most (default ${default})."`
	MaxWatchers      uint16 `group:"limits" default:"10000" placeholder:"N" help:"Maximum number of streams of /locks/watch on this node. The names share them in the same way, and a few more are kept for the watches of operators (default ${default})."`
	MaxConns         int    `group:"limits" default:"0" placeholder:"N" help:"Maximum number of client connections, which the open-file limit must allow (default: what that allows, at most 50000). At the limit, a newcomer evicts an idle connection of a name or host that has far more, and holders may use a reserve of 64."`
	IOLoops          int    `group:"limits" name:"io-loops" default:"0" placeholder:"N" help:"Number of event loops that serve clients (default: 1 up to five processors, and one more for every two beyond four; few connections then share only some of them)."`
	MaxInflight      uint32 `group:"limits" default:"65536" placeholder:"N" help:"Maximum number of keys in the unanswered requests of one connection, counting every key that a set or pool names (default ${default})."`

	LogFormat  string     `group:"logging" enum:"text,json" default:"text" placeholder:"text|json" help:"Format of the log on standard error (default ${default})."`
	LogLevel   slog.Level `group:"logging" default:"info" placeholder:"LEVEL" help:"Minimum log level: debug, info, warn, error (default ${default})."`
	LogHistory bool       `group:"logging" help:"Also write each record of the history to the log, as a line of JSON."`
	Pprof      bool       `group:"logging" help:"Serve Go profiles at /debug/pprof/ of --http."`

	machines  bootstrap.Machines    // from Members
	overrides *memberlist.Overrides // from Peer; nil until a member has loaded them
}

// headings are those of "ticketd serve --help", by the group of the flag.
var headings = kong.Groups{
	"addresses": "Addresses:",
	"security":  "Secrets and TLS:",
	"store":     "Store and tokens:",
	"cluster":   "Cluster:",
	"proxies":   "Proxies and load balancers:",
	"locks":     "Behaviour of locks:",
	"limits":    "Limits:",
	"logging":   "Logging and profiling:",
}

// Help is printed above the flags.
func (*serveFlags) Help() string {
	return `Examples:

    ticketd serve --data-dir ./data
    ticketd serve --data-dir ./data --secrets-dir ./a.example
    ticketd serve --data-dir ./data --secrets-dir ./a.example --cluster prod \
        --members a.example,b.example,c.example
    ticketd serve --secrets-dir ./a.example --cluster prod \
        --members a.example,b.example,c.example --memory --max-lease 1m

The first serves this machine only. The second also serves other machines, over TLS, with the folder that "ticketd certs a.example" has made. The third runs a cluster member: start each machine with this line and its own folder, in any order. The fourth runs a member of a cluster in memory, which uses no disk, and loses all locks if a majority ends at once.`
}

type versionFlags struct {
	DataDir string `type:"path" placeholder:"DIR" help:"Also print the identity of the store in DIR. The store is not modified and may be in use."`
}
