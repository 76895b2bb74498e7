package testbed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/cluster"
)

const (
	// claimFile is in a run's directory until the run has cleaned up, and is locked
	// while its process lives. Unlike a process id, a lock is never stale.
	claimFile      = "ticketjepsen.lock"
	unmountTimeout = time.Minute
)

var (
	// namespacePrefix begins the names of all namespaces of this process, and no others.
	namespacePrefix = fmt.Sprintf("tk%d-%s-", os.Getpid(), rand.Text()[:8])
	validPrefix     = regexp.MustCompile(`^tk\d+-\w{8}-$`)
)

// Reasons for which Clean leaves a directory alone.
var (
	ErrAlive   = errors.New("the run is still alive")
	ErrNoClaim = errors.New("nothing to clean")
)

// inventory is the content of claimFile.
type inventory struct {
	Namespaces string `json:"namespaces"`
	Disks      int    `json:"disks"`
	// File identifies claimFile itself. A copy is unlocked even while the run lives.
	File string `json:"file"`
}

// Claim is a run's exclusive use of a directory.
type Claim struct{ file *os.File }

// NewClaim claims dir, which must be empty or missing, for a run with so many disks.
func NewClaim(dir string, disks int) (*Claim, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if entries, err := os.ReadDir(dir); err != nil {
		return nil, err
	} else if len(entries) > 0 {
		return nil, fmt.Errorf("%s is not empty", dir)
	}
	file, err := os.OpenFile(filepath.Join(dir, claimFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	c := &Claim{file}
	var stat unix.Stat_t
	err = errors.Join(unix.Flock(int(file.Fd()), unix.LOCK_EX), unix.Fstat(int(file.Fd()), &stat))
	if err == nil {
		err = json.NewEncoder(file).Encode(inventory{namespacePrefix, disks, fileID(&stat)})
	}
	if err != nil {
		return nil, errors.Join(err, c.Release())
	}
	return c, nil
}

func fileID(stat *unix.Stat_t) string { return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino) }

// Release records that nothing is left for Clean to do.
func (c *Claim) Release() error { return errors.Join(os.Remove(c.file.Name()), c.file.Close()) }

// Clean removes the namespaces and disks of a dead run that had claimed dir. Its logs
// and all other files stay.
func Clean(ctx context.Context, dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, claimFile), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if os.IsNotExist(err) {
		return ErrNoClaim
	} else if err != nil {
		return err
	}
	defer file.Close()
	left, err := takeOver(file)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, unmountTimeout)
	defer cancel()
	namespaces, err := filepath.Glob(filepath.Join(netnsDir, left.Namespaces+"*"))
	for _, path := range namespaces {
		err = errors.Join(err, ip("netns", "delete", filepath.Base(path)))
	}
	for n := 1; n <= left.Disks; n++ {
		err = errors.Join(err, cluster.RemoveAbandonedDisk(ctx, diskDir(dir, n), diskBytes))
	}
	if err != nil {
		return err
	}
	return os.Remove(file.Name())
}

// takeOver locks a claim and reads it, if a dead run of this user wrote it.
func takeOver(file *os.File) (left inventory, err error) {
	var stat unix.Stat_t
	err = errors.Join(unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.Fstat(int(file.Fd()), &stat))
	switch {
	case errors.Is(err, unix.EWOULDBLOCK):
		err = ErrAlive
	case err != nil:
	case stat.Nlink == 0: // the run has just released it
		err = ErrNoClaim
	case int(stat.Uid) != os.Geteuid():
		err = fmt.Errorf("the run belongs to user %d", stat.Uid)
	case json.NewDecoder(file).Decode(&left) != nil || !validPrefix.MatchString(left.Namespaces):
		err = fmt.Errorf("%s was not written by a run", claimFile)
	case left.File != fileID(&stat):
		err = errors.New("this is a copy of a run's directory; clean the original")
	}
	return left, err
}

func diskDir(dir string, n int) string { return filepath.Join(dir, fmt.Sprint("disk", n)) }
