package database

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// PgBouncer is a running connection pooler in transaction mode: a client has a connection to PostgreSQL only during a transaction.
type PgBouncer struct {
	server
	password string
}

const pgBouncerSettings = `[databases]
* = host=127.0.0.1 port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = scram-sha-256
auth_file = users
pool_mode = transaction
default_pool_size = %d
`

// StartPgBouncer starts the program pgbouncer from PATH in front of p, with at most poolSize connections to each database.
// The caller stops it.
func StartPgBouncer(p *PostgreSQL, poolSize int) (_ *PgBouncer, err error) {
	b := &PgBouncer{password: p.password}
	defer b.stopIfFailed(&err)
	if err := b.prepare("pgbouncer", syscall.SIGKILL); err != nil {
		return nil, err
	}
	for name, text := range map[string]string{
		"users":         fmt.Sprintf("%q %q\n", "postgres", p.password),
		"pgbouncer.ini": fmt.Sprintf(pgBouncerSettings, p.port, b.port, poolSize),
	} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o644); err != nil {
			return nil, err
		}
	}
	return b, b.start(b.command("pgbouncer", "pgbouncer.ini"), func(line string) bool { return strings.Contains(line, "process up") })
}

// URL is like PostgreSQL.URL, but leads through the pooler.
func (b *PgBouncer) URL(database string) string { return superuserURL(b.password, b.Addr(), database) }
