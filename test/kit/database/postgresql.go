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

	"ticketing/deploy/fencing"
)

// PostgreSQL is a running PostgreSQL server. It does not sync its files, so it must not be
// expected to survive a crash of the machine. It is safe for concurrent use.
type PostgreSQL struct {
	server
	password string
	psql     string
}

// StartPostgreSQL starts a server that has no databases of the caller yet. The caller stops it.
func StartPostgreSQL() (_ *PostgreSQL, err error) {
	programs, err := findPostgreSQL()
	if err != nil {
		return nil, err
	}
	p := &PostgreSQL{password: rand.Text(), psql: filepath.Join(programs, "psql")}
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
	return "", errors.New("this needs PostgreSQL's initdb, postgres and psql in PATH (Debian: apt-get install postgresql)")
}

// URL is the connection string of a database, for its superuser. pgx, psql and psycopg take it.
func (p *PostgreSQL) URL(database string) string { return superuserURL(p.password, p.Addr(), database) }

func superuserURL(password, addr, database string) string {
	return fmt.Sprintf("postgresql://postgres:%s@%s/%s?sslmode=disable", password, addr, database)
}

// Create makes a database that has ticket_fence, runs the statements of schema in it, and
// returns its URL.
func (p *PostgreSQL) Create(ctx context.Context, database, schema string) (url string, err error) {
	if _, err := p.Query(ctx, "postgres", `CREATE DATABASE "`+database+`"`); err != nil {
		return "", err
	}
	_, err = p.Query(ctx, database, fencing.PostgreSQL+schema)
	return p.URL(database), err
}

// Query runs statements with psql, and returns the rows that they select: a line for each, with
// "|" between the columns. A driver would have to be in the main go.mod, from where it would
// upgrade the driver of every application that imports the client.
func (p *PostgreSQL) Query(ctx context.Context, database, statements string) (string, error) {
	cmd := exec.CommandContext(ctx, p.psql, "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--set=ON_ERROR_STOP=1",
		"--host=127.0.0.1", "--port="+p.port, "--username=postgres", "--dbname="+database)
	var complaints strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = []string{"PGPASSWORD=" + p.password}, strings.NewReader(statements), &complaints
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C is for the caller, which may still want the result
	rows, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %s: %w: %s", p.psql, err, &complaints)
	}
	return string(rows), nil
}
