package storage

import (
	"bytes"
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Options say how to open a store, and which.
type Options struct {
	// Identity is the expected identity: Mode and Cluster must match. Create stores all of
	// it.
	Identity Identity
	// Create lets Open make the store where there is none.
	Create bool
	// Logger gets warnings; slog.Default if nil.
	Logger *slog.Logger
	// OnFatal gets the first fatal error, on any goroutine: a failed write or sync,
	// corruption or ErrLost. If it returns, that goroutine blocks for ever. The default logs the error
	// and exits with 1. While a store is created or converted, such an error is returned instead.
	OnFatal func(error)
	// FS is the file system; the operating system's if nil.
	FS vfs.FS
	// LogFill overrides logFillBytes, for tests with small logs.
	LogFill int

	// For tests.
	memTable      uint64 // bytes; memTableBytes if 0
	noCompactions bool
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.OnFatal == nil {
		o.OnFatal = func(err error) {
			slog.Error("storage failure", "error", err) // not to Logger, which may discard it
			os.Exit(1)
		}
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.memTable == 0 {
		o.memTable = memTableBytes
	}
	if o.LogFill == 0 {
		o.LogFill = logFillBytes
	}
	return o
}

// engineOptions returns the options shared by all opens of the engine.
func engineOptions(fs vfs.FS, memTable uint64, logger pebble.Logger, events *pebble.EventListener) *pebble.Options {
	o := &pebble.Options{
		FS:                          fs,
		FormatMajorVersion:          pebble.FormatTableFormatV6,
		Logger:                      logger,
		EventListener:               events,
		CacheSize:                   blockCacheBytes,
		MaxOpenFiles:                maxOpenTables,
		MemTableSize:                memTable,
		MemTableStopWritesThreshold: maxMemTables,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       1000, // writes must not stall for the sake of reads
		CompactionConcurrencyRange:  func() (int, int) { return 1, 1 },
	}
	o.Experimental.ReadSamplingMultiplier = -1 // no compactions for the sake of reads
	// Every flush contains m/state. Unless tables end there, they overlap older entries or
	// the whole previous snapshot, which each compaction then has to rewrite.
	metadata := pebble.KeyRange{Start: []byte(prefixMetadata), End: []byte(prefixChunk)}
	o.Experimental.SpanPolicyFunc = pebble.MakeStaticSpanPolicyFunc(bytes.Compare, metadata, pebble.SpanPolicy{})
	for i := range o.Levels {
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	}
	return o
}
