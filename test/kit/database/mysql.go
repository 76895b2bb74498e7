package database

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// MySQL is a running server of MySQL or MariaDB. It does not sync its commits.
type MySQL struct {
	server
	// User may do everything, and logs in with Password.
	User, Password string
	client         string // the command-line program
}

// StartMariaDB starts a server with the programs in PATH. The caller stops it.
func StartMariaDB() (_ *MySQL, err error) {
	m := &MySQL{User: "test", Password: rand.Text(), client: "mariadb"}
	defer m.stopIfFailed(&err)
	if err := m.prepare("mariadb", syscall.SIGKILL); err != nil {
		return nil, err
	}
	common := []string{"--no-defaults", "--datadir=" + filepath.Join(m.dir, "data"), "--innodb-log-file-size=8M", "--skip-name-resolve"}
	if err := run(m.command("mariadb-install-db", append(common, "--skip-test-db")...)); err != nil {
		return nil, err
	}
	return m, m.serve("mariadbd", common)
}

// StartMySQL starts a server with the programs in PATH, where MariaDB's aliases must not come first. The caller stops it.
func StartMySQL() (_ *MySQL, err error) {
	m := &MySQL{User: "test", Password: rand.Text(), client: "mysql"}
	defer m.stopIfFailed(&err)
	if err := m.prepare("mysql", syscall.SIGKILL); err != nil {
		return nil, err
	}
	common := []string{"--no-defaults", "--datadir=" + filepath.Join(m.dir, "data"), "--innodb-redo-log-capacity=8M", "--skip-name-resolve"}
	if err := run(m.command("mysqld", append(common, "--initialize-insecure")...)); err != nil {
		return nil, err
	}
	return m, m.serve("mysqld", append(common, "--mysqlx=off", "--skip-log-bin", "--secure-file-priv=NULL"))
}

func (m *MySQL) serve(program string, args []string) error {
	users := filepath.Join(m.dir, "users.sql")
	grant := fmt.Sprintf("CREATE USER %s@'127.0.0.1' IDENTIFIED BY '%s';\nGRANT ALL ON *.* TO %[1]s@'127.0.0.1';\n", m.User, m.Password)
	if err := os.WriteFile(users, []byte(grant), 0o644); err != nil {
		return err
	}
	cmd := m.command(program, append(args, "--port="+m.port, "--bind-address=127.0.0.1", "--socket="+filepath.Join(m.dir, "socket"),
		"--init-file="+users, "--character-set-server=utf8mb4", "--innodb-flush-log-at-trx-commit=0")...)
	return m.start(cmd, func(line string) bool { return strings.Contains(line, "ready for connections") })
}

// Create makes a database, and gives script to the command-line client, as a user would.
func (m *MySQL) Create(database, script string) error {
	cmd := exec.Command(m.client, m.login()...)
	cmd.Stdin = strings.NewReader(fmt.Sprintf("CREATE DATABASE %s;\nUSE %[1]s;\n%s", database, script))
	return run(cmd)
}

// Query runs statements with the command-line client, and returns the rows that they select: a line
// for each, with tabs between the columns.
func (m *MySQL) Query(ctx context.Context, database, statements string) (string, error) {
	cmd := exec.CommandContext(ctx, m.client, append(m.login(), "--batch", "--skip-column-names", "--database="+database)...)
	var complaints strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(statements), &complaints
	rows, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %s: %w: %s", m.client, err, &complaints)
	}
	return string(rows), nil
}

func (m *MySQL) login() []string {
	return []string{"--no-defaults", "--host=127.0.0.1", "--port=" + m.port, "--user=" + m.User, "--password=" + m.Password}
}
