package benchmarks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	smallWrite   = 4 << 10
	largeWrite   = 256 << 10
	syncsFileMax = 256 << 20 // then the file is overwritten, so that no disk fills up

	syncP99Max = 10 * time.Millisecond  // a tenth of the default heartbeat interval
	syncMax    = 500 * time.Millisecond // the default election timeout
)

// Syncs measures the disk of dir alone. A pair is two synced appends of size bytes,
// which is what one acquire and its release need.
func Syncs(dir string, size int, length time.Duration) (Result, error) {
	total, err := syncedWrites(dir, size, 2, length)
	cfg := Config{Target: "disk", Conns: 1, Pipeline: 1}
	return cfg.result(nil, total), err
}

func syncedWrites(dir string, size, perPair int, length time.Duration) (total Interval, err error) {
	total = newInterval()
	f, err := os.CreateTemp(dir, "ticketbench-")
	if err != nil {
		return total, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	times := newRecorder()
	block := make([]byte, size)
	rand.Read(block) // zeros might be compressed
	for start, offset := time.Now(), 0; total.Length < length; total.Length = time.Since(start) {
		began := time.Now()
		for range perPair {
			if _, err := f.WriteAt(block, int64(offset)); err != nil {
				return total, err
			}
			if err := unix.Fdatasync(int(f.Fd())); err != nil {
				return total, fmt.Errorf("fdatasync: %w", err)
			}
			offset = (offset + size) % syncsFileMax
		}
		total.Pairs++
		times.add(int64(time.Since(began)))
	}
	total.latency = times.take()
	return total, nil
}

// Disk says how well a disk suits a store. Latencies are of one synced 4 KiB append.
type Disk struct {
	SyncsPerSec float64 `json:"syncs_per_s"`
	P50         float64 `json:"p50_us"`
	P99         float64 `json:"p99_us"`
	Max         float64 `json:"max_us"`
	MBPerSec    float64 `json:"mb_per_s"` // in synced writes of 256 KiB
	Problem     string  `json:"problem"`  // empty if the disk is good enough
}

// QualifyDisk measures the disk of dir with a temporary file.
func QualifyDisk(dir string, length time.Duration) (Disk, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return Disk{}, fmt.Errorf("%s: %w", dir, err)
	}
	small, err := syncedWrites(dir, smallWrite, 1, length-length/5)
	if err != nil {
		return Disk{}, err
	}
	large, err := syncedWrites(dir, largeWrite, 1, length/5)
	d := Disk{
		SyncsPerSec: small.PairsPerSec(), P50: small.Micros(50), P99: small.Micros(99), Max: small.Micros(100),
		MBPerSec: large.PairsPerSec() * largeWrite / 1e6,
	}
	d.Problem = d.problem(uint32(fs.Type))
	return d, err
}

func (d Disk) problem(fileSystem uint32) string {
	switch {
	case fileSystem == unix.TMPFS_MAGIC || fileSystem == unix.RAMFS_MAGIC:
		return "the file system is in memory, so nothing survives a reboot"
	case d.P99 > float64(syncP99Max.Microseconds()):
		return fmt.Sprintf("more than 1 %% of the syncs took over %v", syncP99Max)
	case d.Max > float64(syncMax.Microseconds()):
		return fmt.Sprintf("a sync took over %v, the default election timeout", syncMax)
	}
	return ""
}

// String is a Disk for people.
func (d Disk) String() string {
	text := fmt.Sprintf(`4 KiB appended and synced: p50 %.0f µs, p99 %.0f µs, max %.0f µs
%.0f syncs per second, or about %.0f pairs for a client that takes one lock at a time
256 KiB written and synced: %.0f MB/s`, d.P50, d.P99, d.Max, d.SyncsPerSec, d.SyncsPerSec/2, d.MBPerSec)
	if d.Problem == "" {
		text += "\nthe disk is good enough"
	}
	return text
}
