package storage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Of five batches, a table has the first few, and each of two logs has any that come before those of the next.
func TestTheFirstMissingBatchesAreNamedWithTheFileBeforeThem(t *testing.T) {
	const batches = 5
	for present := range 1 << batches {
		for flushed := range uint64(3) {
			for firstOfNewest := range uint64(batches + 1) {
				v := &verifier{opt: Options{FS: vfs.NewMem()}, manifest: "MANIFEST", logs: []*logFile{{path: "older"}, {path: "newest"}}}
				have, blamed, want := flushed, v.manifest, ""
				for batch := uint64(1); batch <= batches; batch++ {
					if present>>(batch-1)&1 == 0 {
						continue
					}
					l := v.logs[0]
					if batch >= firstOfNewest {
						l = v.logs[1]
					}
					l.add(batch)
					if batch == have+1 && want == "" {
						have, blamed = batch, l.path
					} else if batch > have && want == "" {
						want = fmt.Sprintf("%s: corrupt: batches %d to %d are missing: the next one is in %s", blamed, have+1, batch-1, l.path)
					}
				}
				expect := func(marked, read uint64, otherwise string) {
					v.mark.batch = marked
					want, err := cmp.Or(want, otherwise), v.checkBatchSequence(flushed, read)
					if (err == nil) != (want == "") || !strings.HasPrefix(fmt.Sprint(err), want) {
						t.Fatalf("batches %05b, %d flushed, %d marked, %d read: got %v, want %q", present, flushed, marked, read, err, want)
					}
				}
				expect(have, have, "")
				expect(have+2, have, fmt.Sprintf("%s: corrupt: batches %d to %d are missing: WATERMARK", blamed, have+1, have+2))
				expect(0, have-1, blamed+": corrupt: the storage engine recovers")
			}
		}
	}
}

func TestAFileThatIsMissingOrCutShortIsNamedOrWasNotNeeded(t *testing.T) {
	img := makeImage(t, 300)
	for _, name := range slices.Sorted(maps.Keys(without(img.files, lockFile))) {
		m, err := img.tryOpen(t, without(img.files, name))
		// Of a file that is gone, only the kind may be known.
		kind := name
		if !strings.HasSuffix(name, ".sst") && !isLog(name) {
			kind, _, _ = strings.Cut(name, "0")
		}
		switch {
		case err == nil && m != img.whole:
			t.Errorf("without %s, the store holds something else than was written", name)
		case err == nil:
		case !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "missing"):
			t.Errorf("without %s: %v", name, err)
		case !strings.Contains(err.Error(), kind) && (name == img.newest || !isLog(name)):
			t.Errorf("without %s, the error does not name it: %v", name, err)
		}
		if data := img.files[name]; !isLog(name) && len(data) > 0 {
			for _, size := range []int{0, len(data) / 2} {
				img.damageFile(t, name, fmt.Sprintf("%s cut at %d", name, size), data[:size], false)
			}
		}
	}
}

func TestAStoreOfANewerEngineIsRefusedAsNewer(t *testing.T) {
	whole, _ := smallStore(t)
	for format, isNewer := range map[string]bool{
		fmt.Sprintf("%03d", pebble.FormatNewest): false, fmt.Sprintf("%03d", pebble.FormatNewest+1): true, "99999999999": false,
	} {
		v := verifier{opt: testOptions(vfs.NewMem()), names: append(slices.Collect(maps.Keys(whole)), formatMarker+"000099."+format, "notes.999")}
		if err := v.checkNames(); errors.Is(err, ErrNewer) != isNewer || (err != nil) != isNewer {
			t.Errorf("format %s: %v", format, err)
		}
	}
}

// The engine's errors seldom name a file. The explanation blames the most specific cause that there is.
func TestARefusalOfTheEngineIsTracedToAFile(t *testing.T) {
	whole, _ := smallStore(t)
	var options []byte
	for name, data := range whole {
		if strings.HasPrefix(name, optionsPrefix) {
			options = data
		}
	}
	closed, open, gap := scanned{gapAt: -1, closed: true}, scanned{gapAt: -1}, scanned{gapAt: 0, closed: true}
	vague := errors.New("vague")
	for _, tc := range []struct {
		err     error
		logs    []scanned
		options []byte
		want    string
	}{
		{&fs.PathError{Path: "file", Err: syscall.EIO}, []scanned{gap}, nil, "file: can't be read"},
		{syscall.EIO, []scanned{gap}, nil, "/data: can't be read"},
		{&fs.PathError{Path: "file", Err: syscall.ENOENT}, nil, options, "/data: corrupt: rejected"},
		{errors.New("file 000012 (type sstable) unknown"), []scanned{gap}, nil, "/data/000012.sst: corrupt: missing"},
		{vague, []scanned{open, gap}, nil, "log 1: corrupt: unreadable at byte 0"},
		{vague, []scanned{closed, open, open}, nil, "log 1: corrupt: truncated"},
		{vague, []scanned{closed, open}, options, "/data: corrupt: rejected by the storage engine: vague"},
		{vague, nil, nil, "/data/OPTIONS-1: corrupt: missing"},
		{vague, nil, bytes.Replace(options, []byte("comparer="), []byte("comparer=x"), 1), "/data/OPTIONS-1: corrupt: pebble: comparer"},
		{vague, nil, bytes.Replace(options, []byte("cache_size="), []byte("cache_size=x"), 1), "/data/OPTIONS-1: corrupt"},
	} {
		files := map[string][]byte{"notes": []byte("no options")}
		if tc.options != nil {
			files["OPTIONS-1"] = tc.options
		}
		v := verifier{dir: "/data", opt: testOptions(putFiles(t, files)), names: []string{"notes", "OPTIONS-1"}}
		for i, found := range tc.logs {
			v.logs = append(v.logs, &logFile{path: fmt.Sprint("log ", i), found: found})
		}
		if err := v.explain(tc.err); !strings.HasPrefix(fmt.Sprint(err), tc.want) {
			t.Errorf("got %v, want %q", err, tc.want)
		}
	}
}

// A client chooses the bytes of a key, and so could put something that looks like a record into the log.
func TestOnlyAWholeBatchOfThisStoreHasANumber(t *testing.T) {
	s := openTest(t, vfs.NewMem())
	defer s.Close()
	s.encode(nil)
	record := s.batch.Repr()
	if number, ok := s.codec.batchNumber(record); !ok || number != s.progress.batch {
		t.Errorf("got %d, %t", number, ok)
	}
	const engineHeader = 12
	for at := range record {
		changed := bytes.Clone(record)
		changed[at]++
		_, whenCut := s.codec.batchNumber(record[:at:at])
		if _, whenChanged := s.codec.batchNumber(changed); whenCut || whenChanged != (at < engineHeader) {
			t.Errorf("at byte %d: it has a number if cut: %t, if changed: %t", at, whenCut, whenChanged)
		}
	}
}

func TestEveryBlockOfATableIsChecked(t *testing.T) {
	whole, _ := smallStore(t)
	const footerBytes = 61 // Pebble checks those itself, and not all of them matter
	for name, data := range whole {
		for at := 0; strings.HasSuffix(name, ".sst") && at < len(data)-footerBytes; at += 37 {
			changed := bytes.Clone(data)
			changed[at] ^= 1
			if err := checkTable(putFiles(t, map[string][]byte{name: changed}), "/data/"+name); !errors.Is(err, ErrDamaged) {
				t.Errorf("byte %d of %d of %s: %v", at, len(data), name, err)
			}
		}
	}
}

func TestWhatIsWrongWithAManifestIsSaid(t *testing.T) {
	whole, _ := smallStore(t)
	desc, err := pebble.Peek("/data", putFiles(t, whole))
	if err != nil {
		t.Fatal(err)
	}
	name := strings.TrimPrefix(desc.ManifestFilename, "/data/")
	for want, files := range map[string]map[string][]byte{
		"missing":              without(whole, name),
		"no readable records":  with(whole, name, nil),
		"unreadable at byte 0": with(whole, name, append([]byte{0xff}, whole[name]...)),
	} {
		if _, err := Membership("/data", testOptions(putFiles(t, files))); !strings.Contains(fmt.Sprint(err), name+": corrupt: "+want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// backwardsFS lists a directory in an order that the kernel is free to use.
type backwardsFS struct{ vfs.FS }

func (b backwardsFS) List(dir string) ([]string, error) {
	names, err := b.FS.List(dir)
	slices.Sort(names)
	slices.Reverse(names)
	return names, err
}

func TestTheOrderOfAListingDoesNotMatter(t *testing.T) {
	files := map[string][]byte{"000002.log": nil, "000003.log": nil, "000010.log": nil, "notes": nil}
	opt := testOptions(backwardsFS{putFiles(t, files)})
	v := verifier{dir: "/data", opt: opt}
	v.names, _ = opt.FS.List("/data")
	if err := v.readLogs(); err != nil || len(v.logs) != 3 || v.logs[0].number != 2 || v.logs[2].number != 10 {
		t.Errorf("%d logs, or in the wrong order: %v", len(v.logs), err)
	}
	if err := Create("/data", opt); !strings.Contains(fmt.Sprint(err), `contains "000002.log"`) {
		t.Error(err)
	}
}

func TestBatchesWithoutAGapAreOneRun(t *testing.T) {
	var l logFile
	for _, batch := range []uint64{3, 4, 5, 7, 8, 8} {
		l.add(batch)
	}
	if want := []run{{3, 5}, {7, 8}, {8, 8}}; !slices.Equal(l.runs, want) {
		t.Errorf("got %v, want %v", l.runs, want)
	}
}
