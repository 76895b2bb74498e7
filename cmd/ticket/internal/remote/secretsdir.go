package remote

import (
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/internal/clientenv"
	"ticketing/internal/connection"
)

// SecretsFolder is what --secrets-dir means beyond the flags that it stands in for.
type SecretsFolder struct {
	connection.Folder
	// err is reported only by the commands that need a server, so that "ticket help" still works.
	err error
	// GivesAddresses says that the addresses in use are the folder's, and were not named by a flag.
	GivesAddresses bool
}

// UseSecretsDir takes from the folder what neither a flag nor a variable has set.
func (g *Globals) UseSecretsDir(command *kong.Context) {
	named := connection.Files{ClientSecret: g.AuthTokenFile, AdminSecret: g.AdminTokenFile, CA: g.TLSCA}
	folder, files, err := connection.ReadFolder(g.SecretsDir, named)
	givesAddresses := folder.Addrs != nil && !isGiven(command, "addr", "TICKET_ADDR")
	if givesAddresses {
		g.Addr = folder.Addrs
	}
	if folder.HTTPS && !isGiven(command, "tls", "TICKET_TLS") {
		g.TLS = true
	}
	folder.HTTPS = folder.HTTPS || g.TLS
	g.Folder = SecretsFolder{Folder: folder, err: err, GivesAddresses: givesAddresses}
	g.AuthTokenFile = files.ClientSecret
	g.AdminTokenFile = files.AdminSecret
	g.TLSCA = files.CA
}

// isGiven tells a flag that has its default from one that was set to the same value.
func isGiven(command *kong.Context, flag, variable string) bool {
	return clientenv.Clean(os.Getenv(variable)) != "" ||
		slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == flag })
}
