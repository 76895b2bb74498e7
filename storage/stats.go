package storage

// Stats are a store's metrics. Counters start when it is opened.
type Stats struct {
	FreeBytes   uint64 // available on the file system
	TotalBytes  uint64 // size of the file system
	StoreBytes  uint64 // size of Pebble's files
	LogBytes    uint64 // the part of that in write-ahead log files
	BufferBytes uint64 // memory in memtables
	Written     DiskWrites
	Flushes     uint64
	Compactions uint64
	Stalls      uint64 // times that writes waited for a flush
}

// DiskWrites counts the bytes sent to the disk by cause, without the file system's
// own metadata.
type DiskWrites struct {
	Log     uint64 // records of the write-ahead log
	Padding uint64 // the rest of their pages, since each sync writes whole pages
	Prefill uint64 // zeros ahead of the log's end
	Tables  uint64 // flushes and compactions
}

// Stats takes Pebble's locks and reads the directory, so call it per scrape and not
// per request. It is safe for concurrent use until Close.
func (s *Store) Stats() Stats {
	m, logBytes := s.db.Metrics(), s.logBytes()
	stats := Stats{
		StoreBytes:  m.DiskSpaceUsage() - m.WAL.PhysicalSize - m.WAL.ObsoletePhysicalSize + logBytes,
		LogBytes:    logBytes,
		BufferBytes: m.MemTable.Size + m.MemTable.ZombieSize,
		Written: DiskWrites{
			Log:     uint64(s.prefill.records.Load()),
			Padding: uint64(s.prefill.padding.Load()),
			Prefill: uint64(s.prefill.zeros.Load()),
		},
		Flushes:     uint64(m.Flush.Count),
		Compactions: uint64(m.Compact.Count),
		Stalls:      s.stalls.Load(),
	}
	for i := range m.Levels {
		stats.Written.Tables += m.Levels[i].TableBytesFlushed + m.Levels[i].TableBytesCompacted
	}
	stats.FreeBytes, stats.TotalBytes = s.space()
	return stats
}

// space returns what is available on the store's file system, and its size. Both are 0 if the file
// system does not know. It may wait for the disk, and is safe for concurrent use.
func (s *Store) space() (freeBytes, totalBytes uint64) {
	usage, err := s.opt.FS.GetDiskUsage(s.dir)
	if err != nil {
		return 0, 0
	}
	return usage.AvailBytes, usage.TotalBytes
}

// logBytes measures the log files. Pebble counts a new one as empty until it is closed.
func (s *Store) logBytes() (total uint64) {
	names, _ := s.opt.FS.List(s.dir) // the next write reports a failing disk
	for _, name := range names {
		if !isLog(name) {
			continue
		}
		if info, err := s.opt.FS.Stat(s.opt.FS.PathJoin(s.dir, name)); err == nil { // it may just have been recycled
			total += uint64(info.Size())
		}
	}
	return total
}
