package remote

import (
	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/output"
)

// Globals are the flags that every command has.
type Globals struct {
	Addr           []string `default:"127.0.0.1:5225" placeholder:"HOST:PORT" help:"Address of the server, or of all cluster members, separated by commas (default ${default})."`
	HTTP           []string `name:"http" placeholder:"URL" help:"HTTP addresses for the administrative commands, as URLs or HOST:PORT, separated by commas. A secret goes to another machine in clear only if you write http://. The default is port 5280 of the hosts in --addr (default 127.0.0.1:5280)."`
	SecretsDir     string   `type:"path" placeholder:"DIR" help:"A directory from \"ticketd certs\". It turns on TLS and HTTPS, and stands in for --addr, --tls-ca and the files with secrets. For the admin secret, give the directory @operators (default: none)."`
	AuthTokenFile  string   `type:"path" placeholder:"FILE" help:"File with the client secret: its first line that is not a # comment. Also used for --http if the server asks for it (default: none)."`
	AdminTokenFile string   `type:"path" placeholder:"FILE" help:"File with the admin secret for --http: its first line that is not a # comment (default: none)."`
	TLS            bool     `name:"tls" help:"Connect to --addr over TLS, and to --http over HTTPS."`
	TLSCA          string   `name:"tls-ca" type:"path" placeholder:"FILE" help:"PEM file with the CA certificates that --tls trusts (default: the system's)."`
	JSON           bool     `name:"json" help:"Print JSON: results on standard output, errors on standard error."`

	Version kong.VersionFlag `env:"-" help:"Print the version."`

	Out    *output.Streams `kong:"-"` // for warnings
	Folder SecretsFolder   `kong:"-"`
}
