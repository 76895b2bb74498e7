package database

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// MariaDB is a running MariaDB server. It does not sync its commits.
type MariaDB struct {
	server
	// User may do everything, and logs in with Password.
	User, Password string
}

// StartMariaDB starts a server with the programs in PATH. The caller stops it.
func StartMariaDB() (_ *MariaDB, err error) {
	m := &MariaDB{User: "test", Password: rand.Text()}
	defer m.stopIfFailed(&err)
	if err := m.prepare("mariadb", syscall.SIGKILL); err != nil {
		return nil, err
	}
	common := []string{"--no-defaults", "--datadir=" + filepath.Join(m.dir, "data"), "--innodb-log-file-size=8M", "--skip-name-resolve"}
	if err := run(m.command("mariadb-install-db", append(common, "--skip-test-db")...)); err != nil {
		return nil, err
	}
	users := filepath.Join(m.dir, "users.sql")
	grant := fmt.Sprintf("GRANT ALL ON *.* TO %s@'127.0.0.1' IDENTIFIED BY '%s';\n", m.User, m.Password)
	if err := os.WriteFile(users, []byte(grant), 0o644); err != nil {
		return nil, err
	}
	cmd := m.command("mariadbd", append(common, "--port="+m.port, "--bind-address=127.0.0.1", "--socket="+filepath.Join(m.dir, "socket"),
		"--init-file="+users, "--character-set-server=utf8mb4", "--innodb-flush-log-at-trx-commit=0")...)
	return m, m.start(cmd, func(line string) bool { return strings.Contains(line, "ready for connections") })
}

// Create makes a database, and gives script to the command-line client, as a user would.
func (m *MariaDB) Create(database, script string) error {
	cmd := exec.Command("mariadb", "--no-defaults", "--host=127.0.0.1", "--port="+m.port, "--user="+m.User, "--password="+m.Password)
	cmd.Stdin = strings.NewReader(fmt.Sprintf("CREATE DATABASE %s;\nUSE %[1]s;\n%s", database, script))
	return run(cmd)
}
