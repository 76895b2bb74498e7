package database

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"

	"ticketing/deploy/fencing"
)

// PostgreSQL is a running PostgreSQL server. It does not sync its files, so it must not be
// expected to survive a crash of the machine. It is safe for concurrent use.
type PostgreSQL struct {
	server
	password string
}

// StartPostgreSQL starts a server that has no databases of the caller yet. The caller stops it.
func StartPostgreSQL() (_ *PostgreSQL, err error) {
	programs, err := findPostgreSQL()
	if err != nil {
		return nil, err
	}
	p := &PostgreSQL{password: rand.Text()}
	defer p.stopIfFailed(&err)
	if err := p.prepare("postgresql", syscall.SIGQUIT); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(p.dir, "password"), []byte(p.password), 0o644); err != nil {
		return nil, err
	}
	if err := run(p.command(filepath.Join(programs, "initdb"), "--pgdata=data", "--username=postgres", "--pwfile=password",
		"--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync")); err != nil {
		return nil, err
	}
	cmd := p.command(filepath.Join(programs, "postgres"), "-D", "data", "--port="+p.port, "--listen_addresses=127.0.0.1",
		"--unix_socket_directories=", "--fsync=off", "--shared_buffers=32MB", "--max_connections=200")
	return p, p.start(cmd, func(line string) bool { return strings.Contains(line, "ready to accept connections") })
}

// findPostgreSQL returns the folder of the server's programs. Debian keeps them out of PATH.
func findPostgreSQL() (string, error) {
	if initdb, err := exec.LookPath("initdb"); err == nil {
		initdb, err = filepath.EvalSymlinks(initdb)
		return filepath.Dir(initdb), err
	}
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1]), nil
	}
	return "", errors.New("this needs PostgreSQL's initdb and postgres in PATH (Debian: apt-get install postgresql)")
}

// URL is the connection string of a database, for its superuser. pgx, psql and psycopg take it.
func (p *PostgreSQL) URL(database string) string {
	return fmt.Sprintf("postgresql://postgres:%s@%s/%s?sslmode=disable", p.password, p.Addr(), database)
}

// Create makes a database that has ticket_fence, runs the statements of schema in it, and
// returns its URL.
func (p *PostgreSQL) Create(ctx context.Context, database, schema string) (url string, err error) {
	if err := execute(ctx, p.URL("postgres"), "CREATE DATABASE "+pgx.Identifier{database}.Sanitize()); err != nil {
		return "", err
	}
	url = p.URL(database)
	return url, execute(ctx, url, fencing.PostgreSQL+schema)
}

func execute(ctx context.Context, url, statements string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, statements)
	return err
}
