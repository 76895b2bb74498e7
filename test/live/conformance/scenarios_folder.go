package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/internal/clientenv"
	"ticketing/internal/credentials/certtest"
	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about TICKET_SECRETS_DIR.

var secretsFolder = []scenario{
	{name: "one variable is enough, and its files can be renewed", needs: needs(hasTLS), only: standalone, play: func(s *scene) {
		const next = "the-secret-after-the-rotation"
		s.ownServer()
		s.useNewCA()
		s.moveSettingsToFolder()
		c := s.start().hold(ask{lease: 3 * s.lease})
		s.useNewCA()
		s.writeSecret(next + "\n")
		s.moveSettingsToFolder()
		s.rotateServerSecret(next)
		c.surviveCut()
		c.succeed()
	}},
	{name: "the other variables win over its files", needs: needs(hasTLS), only: standalone, play: func(s *scene) {
		s.useProxy()
		s.env["TICKET_SECRETS_DIR"] = s.dir
		s.file(clientenv.AddressesFile, "127.0.0.1:1\n")
		s.file(clientenv.ClientSecretFile, "not-the-secret-of-any-server\n")
		s.file(clientenv.CAFile, string(certtest.NewAuthority().PEM))
		s.env["TICKET_TLS"] = "false"
		s.start().hold(ask{lease: longLease}).succeed()
		s.useNewCA()
		delete(s.env, "TICKET_TLS") // the folder turns TLS on
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "addresses may have comments", needs: needs(hasTLS), only: standalone, play: func(s *scene) {
		s.useNewCA()
		s.moveSettingsToFolder()
		s.file(clientenv.AddressesFile, "\ufeff# Z\xfcrich, hall 2\r\n  #old.example\r"+s.proxy.Addrs()[0]+" # rack 7, top\n#")
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "a folder that cannot be used is an error", needs: needs(hasTLS), only: standalone, play: func(s *scene) {
		s.useProxy()
		expectUnusableFolder(s, filepath.Join(s.dir, "missing"), "missing does not exist")
		expectUnusableFolder(s, s.dir, "has none of ca.crt, client-secret and addresses")
		s.must(os.Symlink("gone", filepath.Join(s.dir, clientenv.CAFile)))
		expectUnusableFolder(s, s.dir, clientenv.CAFile)
	}},
}

// moveSettingsToFolder replaces the variables that are set by files in the secrets folder.
func (s *scene) moveSettingsToFolder() {
	s.file(clientenv.AddressesFile, strings.Join(s.proxy.Addrs(), "\r\n")+"\n")
	s.must(os.Rename(s.env["TICKET_TLS_CA"], filepath.Join(s.dir, clientenv.CAFile)))
	s.must(os.Rename(s.env["TICKET_AUTH_TOKEN_FILE"], filepath.Join(s.dir, clientenv.ClientSecretFile)))
	s.env = map[string]string{"TICKET_SECRETS_DIR": s.dir}
}

func expectUnusableFolder(s *scene, dir, complaint string) {
	s.env["TICKET_SECRETS_DIR"] = dir
	expectBadSettings(s, complaint)
}

// expectBadSettings accepts the error when the client is made, which ends the adapter, or at its first call.
func expectBadSettings(s *scene, complaints ...string) {
	a := s.launch()
	a.call(ask{once: true})
	a.awaitUntil("an error", func() bool { return len(a.events(exited))+len(a.events("ended"))+len(a.events("working")) > 0 })
	s.forbid(len(s.frames(proxy.Connect)) > 0, "the client connected in spite of its settings")
	said := slices.Concat(a.events("ended"), a.events(complained))
	for _, complaint := range complaints {
		s.forbid(!slices.ContainsFunc(said, func(e event) bool { return strings.Contains(e.Message, complaint) }), "no error says %q", complaint)
	}
}
