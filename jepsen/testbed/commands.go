package testbed

import (
	"context"
	"errors"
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
		var env []string
		if opt.Bug != "" {
			env = append(env, active.Variable+"="+opt.Bug)
		}
		if opt.Waits && os.Getenv("TICKETD_GRANT_AFTER") == "" {
			env = append(env, cluster.DefaultWaitingPeriod)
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
		command.Program, command.Env = g.oldProgram, nil
	}
	g.SetCommand(n, command)
}

// StartAll starts every node. If there is an old program, that founds the cluster
// first: the new one might choose rules that the old one does not know. A cluster with a
// waiting period is waited for until it grants.
func (g *Cluster) StartAll() error {
	if g.oldProgram != "" {
		if err := g.foundWithOldProgram(); err != nil {
			return fmt.Errorf("start the cluster with %s: %w", g.oldProgram, err)
		}
	}
	if err := g.Cluster.StartAll(); err != nil || !g.waits {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), foundingTimeout)
	defer cancel()
	if err := g.AwaitSettled(ctx); err != nil {
		return err
	}
	return cluster.Poll(ctx, func() bool {
		s, err := g.Status(ctx, 1)
		return err == nil && s.GrantsInS == 0
	})
}

func (g *Cluster) foundWithOldProgram() error {
	for n := 1; n <= g.Size(); n++ {
		g.UseOldProgram(n, true)
		defer g.UseOldProgram(n, false)
	}
	if err := g.Cluster.StartAll(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), foundingTimeout)
	defer cancel()
	_, err := g.Leader(ctx)
	return errors.Join(err, g.Cluster.Close())
}
