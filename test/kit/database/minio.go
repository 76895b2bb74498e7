package database

import (
	"crypto/rand"
	"strings"
	"syscall"
)

// MinIO is a running server that speaks S3, over plain HTTP.
type MinIO struct {
	server
	// AccessKey and SecretKey may do everything.
	AccessKey, SecretKey string
}

// StartMinIO starts the program minio from PATH. The caller stops it.
func StartMinIO() (_ *MinIO, err error) {
	m := &MinIO{AccessKey: "test", SecretKey: rand.Text()}
	defer m.stopIfFailed(&err)
	if err := m.prepare("minio", syscall.SIGKILL); err != nil {
		return nil, err
	}
	cmd := m.command("minio", "server", "--address", m.Addr(), "data")
	cmd.SysProcAttr = nil // the program may lie in root's clone, where no other user can reach it
	// By default it asks its maker for updates, and serves a console on every interface.
	cmd.Env = append(cmd.Env, "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_ROOT_USER="+m.AccessKey, "MINIO_ROOT_PASSWORD="+m.SecretKey)
	return m, m.start(cmd, func(line string) bool { return strings.HasPrefix(line, "API: ") })
}
