package testbed

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/cluster"
	"ticketing/test/model/mutation/active"
)

const (
	certificateLife = 360 * 24 * time.Hour
	foundingTimeout = 2 * time.Minute
)

// makeCommands decides how each node is run, and writes the files that its flags name.
func (g *Cluster) makeCommands(opt Options) error {
	shared, err := g.credentials(opt)
	for n := 1; n <= opt.highest() && err == nil; n++ {
		args := slices.Concat(shared, opt.Args)
		if opt.Clocks {
			args = append(args, clockFlag, g.clockFile(n))
			err = g.SkewClock(n, 1, 0)
		}
		env := g.waitingEnv()
		if opt.Bug != "" {
			env = append(env, active.Variable+"="+opt.Bug)
		}
		if opt.VaryIOLoops {
			env = append(env, fmt.Sprint(IOLoopsVariable, "=", 3-(n-1)%3))
		}
		if opt.OldProgram != "" {
			// Newer rules would lock the old program out. A variable, because UseOldProgram drops those.
			env = append(env, "TICKETD_STAY_ON_VERSION=true")
		}
		g.commands = append(g.commands, cluster.Command{Program: opt.Program, Args: args, Env: env})
	}
	return err
}

// credentials writes the secret and the certificates, and returns the flags for them.
func (g *Cluster) credentials(opt Options) ([]string, error) {
	secret := filepath.Join(opt.Dir, "secret")
	args := []string{"--auth-token-file", secret}
	if err := os.WriteFile(secret, []byte(Secret+"\n"), 0o600); err != nil || !opt.TLS {
		return args, err
	}
	certOptions := certtest.Options{Ends: certificateLife}
	for _, host := range g.hosts() {
		certOptions.Hosts = append(certOptions.Hosts, host.IP())
	}
	cert, key, ca, err := certtest.NewAuthority().Files(opt.Dir, certOptions)
	return append(args, "--cluster-secret-file", secret, "--peer-tls-cert", cert, "--peer-tls-key", key, "--peer-tls-ca", ca), err
}

// UseOldProgram chooses between Options.OldProgram and Options.Program for node n,
// from its next start on.
func (g *Cluster) UseOldProgram(n int, old bool) {
	command := g.commands[n-1]
	if old {
		command.Program, command.Env = g.oldProgram, g.waitingEnv()
	}
	g.SetCommand(n, command)
}

func (g *Cluster) waitingEnv() []string {
	if g.waits {
		return cluster.WaitingEnv()
	}
	return nil
}

// StartAll starts every node of a new cluster. One that can have a waiting period is waited for until it grants.
func (g *Cluster) StartAll() error {
	ctx, cancel := context.WithTimeout(context.Background(), foundingTimeout)
	defer cancel()
	if g.waits || g.oldProgram != "" {
		if err := g.found(ctx); err != nil {
			return fmt.Errorf("found the cluster with %s: %w", cmp.Or(g.oldProgram, g.commands[0].Program), err)
		}
	}
	switch err := g.Cluster.StartAll(); {
	case err != nil:
		return err
	case g.inMemory:
		return g.AwaitSettled(ctx)
	case g.waits:
		return g.awaitGrants(ctx)
	}
	return nil
}

// found uses the old program if there is one, since the new one might choose rules that the old one does not know.
func (g *Cluster) found(ctx context.Context) error {
	for n := 1; n <= g.Size(); n++ {
		g.UseOldProgram(n, g.oldProgram != "")
		defer g.UseOldProgram(n, false)
	}
	return g.Found(ctx)
}

func (g *Cluster) awaitGrants(ctx context.Context) error {
	return cluster.Poll(ctx, func() bool {
		return slices.ContainsFunc(g.Numbers(), func(n int) bool {
			s, err := g.Status(ctx, n)
			return err == nil && s.Role == "leader" && s.Ready && s.GrantsInS == 0
		})
	})
}
