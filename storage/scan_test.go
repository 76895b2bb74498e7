package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/record"
)

// A writtenLog is a file of records, as Pebble writes it.
type writtenLog struct {
	number  uint32
	header  int
	data    []byte
	records [][]byte
	ends    []int // of the records in data
}

// logFormats are the three kinds of file, by the length of a chunk's header.
var logFormats = []int{manifestHeader, plainLogHeader, syncLogHeader}

func writeRecords(t *testing.T, header int, sizes ...int) writtenLog {
	var file bytes.Buffer
	l := writtenLog{header: header}
	manifest := record.NewWriter(&file)
	write, finish := manifest.WriteRecord, manifest.Close
	if header != manifestHeader {
		l.number = 7
		log := record.NewLogWriter(&file, 7, record.LogWriterConfig{WriteWALSyncOffsets: func() bool { return header == syncLogHeader }})
		write, finish = log.WriteRecord, log.Close
	}
	for i, size := range sizes {
		r := make([]byte, size)
		for j := range r {
			r[j] = byte(100 + (i+j)%100) // never a chunk's type
		}
		end, err := write(r)
		if err != nil {
			t.Fatal(err)
		}
		l.records, l.ends = append(l.records, r), append(l.ends, int(end))
	}
	if err := finish(); err != nil {
		t.Fatal(err)
	}
	l.data = file.Bytes()
	return l
}

// expectScan checks that data, which is l.data without the bytes [from, to), yields exactly the
// records that have none of those bytes, and a gap if one of them comes after a lost one.
func (l writtenLog) expectScan(t *testing.T, what string, data []byte, from, to int) scanned {
	t.Helper()
	var want, got [][]byte
	start, lost, wantGap := 0, false, false
	for i, r := range l.records {
		if start < to && from < l.ends[i] {
			lost = true
		} else {
			want, wantGap = append(want, r[:min(len(r), scanHeadBytes)]), lost
		}
		start = l.ends[i]
	}
	found, err := scan(putFiles(t, map[string][]byte{"f": data}), "/data/f", l.number, func(head []byte) {
		got = append(got, bytes.Clone(head))
	})
	what = fmt.Sprintf("headers of %d bytes, %s", l.header, what)
	if err != nil || found.records != len(want) || !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("%s: %d records, counted %d, want %d, or their contents differ: %v", what, len(got), found.records, len(want), err)
	}
	if wantGap && found.gapAt != int64(from) || !wantGap && found.gapAt != -1 {
		t.Fatalf("%s: a gap at %d", what, found.gapAt)
	}
	return found
}

// A disk keeps any subset of the blocks that were being written.
func TestARecordCountsOnlyIfAllItsBlocksAreThere(t *testing.T) {
	for _, header := range logFormats {
		l := writeRecords(t, header, 300, 3*scanBlock, 10, scanBlock, scanBlock, 0, 300, scanBlock, 20)
		for from := 0; from < len(l.data); from += scanBlock {
			l.expectScan(t, fmt.Sprint("cut at ", from), l.data[:from], from, len(l.data))
			for to := from + scanBlock; to < len(l.data); to += scanBlock {
				torn := bytes.Clone(l.data)
				clear(torn[from:to])
				l.expectScan(t, fmt.Sprint("zeros from ", from, " to ", to), torn, from, to)
			}
		}
	}
}

// What is left of a block after a record is padding if no header fits, and otherwise begins the next record.
func TestRecordsMayEndAnywhereInABlock(t *testing.T) {
	for _, header := range logFormats {
		for left := range 2 * syncLogHeader {
			l := writeRecords(t, header, scanBlock-header-left, 300, 1)
			found := l.expectScan(t, fmt.Sprint(left, " bytes left"), l.data, 0, 0)
			if found.closed != (l.number != 0) {
				t.Errorf("headers of %d bytes, %d bytes left: closed is %t", header, left, found.closed)
			}
		}
	}
}

func TestADamagedByteCostsItsRecordAndNoOther(t *testing.T) {
	for _, header := range logFormats {
		l := writeRecords(t, header, 5, 0, 9, 5, 0)
		start := 0
		for _, end := range l.ends {
			for at := start; at < end; at++ {
				changed := bytes.Clone(l.data)
				changed[at] ^= 0x10
				l.expectScan(t, fmt.Sprint("byte ", at), changed, start, end)
			}
			start = end
		}
		for size := range len(l.data) {
			if l.expectScan(t, fmt.Sprint("cut at ", size), l.data[:size:size], size, len(l.data)).closed {
				t.Errorf("headers of %d bytes: closed, although cut at %d", header, size)
			}
		}
	}
}

// Each kind of file has its own types of chunk, and a log file is used again under another number.
func TestOnlyChunksOfThisFileCount(t *testing.T) {
	for _, header := range logFormats {
		l := writeRecords(t, header, 0, 5)
		firstType, lastType := plainLogTypes, syncLogTypes+chunkKinds-1
		if header == manifestHeader {
			firstType, lastType = manifestTypes, chunkKinds
		}
		for chunkType := range 20 {
			if chunkType >= firstType && chunkType <= lastType {
				continue
			}
			changed := bytes.Clone(l.data)
			changed[6] = byte(chunkType)
			binary.LittleEndian.PutUint32(changed, engineChecksum(changed[6:l.ends[0]]))
			l.expectScan(t, fmt.Sprint("type ", chunkType), changed, 0, l.ends[0])
		}
		if l.number != 0 {
			l.number--
			l.expectScan(t, "another number", l.data, 0, len(l.data))
		}
	}
}
