package storage

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
)

func without(files map[string][]byte, names ...string) map[string][]byte {
	files = maps.Clone(files)
	for _, name := range names {
		delete(files, name)
	}
	return files
}

func with(files map[string][]byte, name string, data []byte) map[string][]byte {
	files = maps.Clone(files)
	files[name] = data
	return files
}

func tryOpen(opt Options) error {
	s, _, _, err := Open("/data", opt)
	if err != nil {
		return err
	}
	return s.Close()
}

// Only a call that may create a store does so, only where there never was one, and a call that
// is refused leaves the directory as it was.
func TestEachCallOnEachKindOfDirectory(t *testing.T) {
	whole, _ := smallStore(t)
	empty := map[string][]byte{lockFile: {}}
	interrupted := with(without(whole, identityFile), unfinishedFile, whole[identityFile])
	other, _ := parseIdentity("", whole[identityFile])
	other.Node++
	calls := []func(Options) error{
		func(opt Options) error { return Create("/data", opt) },
		tryOpen,
		func(opt Options) error { opt.Create = false; return tryOpen(opt) },
		func(opt Options) error { return errorOf(Identify("/data", opt)) },
		func(opt Options) error { return errorOf(Membership("/data", opt)) },
		func(opt Options) error { return errorOf(Inspect("/data", opt)) },
	}
	noStore := []error{nil, nil, ErrMissing, ErrMissing, ErrMissing, ErrMissing}
	sound := []error{ErrExists, nil, nil, nil, nil, nil}
	for name, tc := range map[string]struct {
		files map[string][]byte
		want  []error // of each call
	}{
		"empty":                 {empty, noStore},
		"a new file system":     {with(empty, lostAndFound, nil), noStore},
		"interrupted":           {interrupted, noStore},
		"interrupted early":     {with(empty, unfinishedFile, nil), noStore},
		"foreign":               {with(empty, "notes", nil), []error{ErrNotAStore, ErrNotAStore, ErrNotAStore, ErrNotAStore, ErrNotAStore, ErrMissing}},
		"a store":               {whole, sound},
		"with the old name too": {with(whole, unfinishedFile, whole[identityFile]), sound},
		"with another identity": {with(whole, identityFile, identityText(other)), []error{ErrExists, ErrDamaged, ErrDamaged, nil, ErrDamaged, nil}},
		"without its identity":  {without(whole, identityFile), []error{ErrExists, ErrDamaged, ErrDamaged, ErrDamaged, ErrDamaged, ErrDamaged}},
		"without its watermark": {without(whole, watermarkFile), []error{ErrExists, ErrDamaged, ErrDamaged, nil, ErrDamaged, nil}},
	} {
		for i, call := range calls {
			fs := putFiles(t, tc.files)
			err := call(testOptions(fs))
			if !errors.Is(err, tc.want[i]) {
				t.Errorf("%s, call %d: got %v, want %v", name, i, err, tc.want[i])
			}
			after := copyFiles(t, fs)
			if mayWrite := err == nil && i < 3; !mayWrite && !maps.EqualFunc(tc.files, after, bytes.Equal) {
				t.Errorf("%s, call %d: the directory has changed", name, i)
			} else if _, left := after[unfinishedFile]; mayWrite && left {
				t.Errorf("%s, call %d: %s is left", name, i, unfinishedFile)
			}
			if lock, err := pebble.LockDirectory("/data", fs); err != nil || lock.Close() != nil {
				t.Errorf("%s, call %d: the directory stays locked", name, i)
			}
		}
	}
}

func TestTheAdviceFitsWhatIsThere(t *testing.T) {
	member, single := testOptions(nil).Identity, Identity{Mode: ModeSingle}
	for _, tc := range []struct {
		stored   *Identity
		files    map[string][]byte
		expected Identity
		want     string
	}{
		{nil, nil, member, "no store here; if the volume is not mounted, mount it; if this member is new"},
		{nil, nil, single, "no store here; if the volume is not mounted, mount it; if this server is new"},
		{nil, map[string][]byte{unfinishedFile: nil}, single, "was interrupted"},
		{nil, map[string][]byte{"c": nil, "a": nil, "d": nil, "b": nil}, single, `contains "a"`},
		{&member, nil, single, "created in cluster mode; run `ticketd serve --cluster test`"},
		{&single, nil, member, "created in single mode; run `ticketd serve` without --cluster"},
		{&single, nil, member, "`ticketd init --convert`"},
		{&member, nil, Identity{Mode: ModeCluster, Cluster: "other", Node: 1}, `belongs to cluster "test"`},
	} {
		opt := testOptions(putFiles(t, tc.files))
		if tc.stored != nil {
			opt.Identity = *tc.stored
			if err := Create("/data", opt); err != nil {
				t.Fatal(err)
			}
		}
		opt.Identity, opt.Create = tc.expected, false
		if err := tryOpen(opt); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("got %v, want %q", err, tc.want)
		}
	}
}

func TestCreationRemovesOnlyWhatAnEarlierOneLeft(t *testing.T) {
	whole, _ := smallStore(t)
	fs := putFiles(t, with(with(without(whole, identityFile), unfinishedFile, nil), "notes", []byte("mine")))
	var logged bytes.Buffer
	opt := testOptions(fs)
	opt.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	s, recovered, _, err := Open("/data", opt)
	if err != nil || s.Close() != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(recovered, consensus.Recovered{}) || string(copyFiles(t, fs)["notes"]) != "mine" {
		t.Errorf("the new store holds %+v, or the notes are gone", recovered)
	}
	if !strings.Contains(logged.String(), "creating a new store") {
		t.Errorf("no line about it in %q", &logged)
	}
}

func TestAStoreKeepsTheIdentityThatItWasGivenOrGot(t *testing.T) {
	identityAfter := func(given Identity) Identity {
		opt := testOptions(vfs.NewMem())
		opt.Identity = given
		if err := Create("/data", opt); err != nil {
			t.Fatal(err)
		}
		summary, err := Inspect("/data", opt)
		size := 0
		for _, data := range copyFiles(t, opt.FS) {
			size += len(data)
		}
		if err != nil || summary.Bytes != uint64(size) || summary.Format != int(FormatReleased) {
			t.Fatalf("%d bytes are summed up as %+v: %v", size, summary, err)
		}
		return summary.Identity
	}
	largest := Identity{Format: FormatReleased, Mode: ModeCluster, Cluster: strings.Repeat("\n", maxClusterBytes), Node: 255, Store: ID{15: 1},
		Members: make([]byte, maxMembersBytes), Created: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	given := largest
	given.Created = given.Created.Add(time.Millisecond).In(time.FixedZone("", 3600))
	if got := identityAfter(given); !reflect.DeepEqual(got, largest) {
		t.Errorf("store %v, created %v", got.Store, got.Created)
	}
	began := time.Now().Truncate(time.Second)
	a, b := identityAfter(Identity{Mode: ModeSingle}), identityAfter(Identity{Mode: ModeSingle})
	if a.Store == b.Store || a.Created.Before(began) {
		t.Errorf("two new stores are %+v and %+v", a, b)
	}
}

func panicsWithBug(f func()) (panicked bool) {
	defer func() { panicked = strings.HasPrefix(fmt.Sprint(recover()), "BUG:") }()
	f()
	return false
}

func TestOnlyAStandaloneServerOrANamedMemberGetsAStore(t *testing.T) {
	invalid := []Identity{
		{Mode: ModeCluster, Node: 1, Cluster: strings.Repeat("a", maxClusterBytes+1)},
		{Mode: ModeSingle, Members: make([]byte, maxMembersBytes+1)},
	}
	for mode := range ModeCluster + 2 {
		invalid = append(invalid, Identity{Mode: mode, Cluster: "a"}, Identity{Mode: mode, Node: 1})
		if mode != ModeSingle {
			invalid = append(invalid, Identity{Mode: mode})
		}
		if mode != ModeCluster {
			invalid = append(invalid, Identity{Mode: mode, Cluster: "a", Node: 1})
		}
	}
	for _, id := range invalid {
		if !panicsWithBug(func() { _ = Create("/data", Options{Identity: id, FS: vfs.NewMem()}) }) {
			t.Errorf("%v, cluster %q, node %d: accepted", id.Mode, id.Cluster, id.Node)
		}
	}
}

func openDescriptors(t *testing.T) (targets []string) {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		target, _ := os.Readlink("/proc/self/fd/" + e.Name()) // that of the listing is closed already
		targets = append(targets, target)
	}
	return targets
}

func watches(t *testing.T) int {
	return strings.Count(strings.Join(openDescriptors(t), " "), "inotify")
}

func TestAStoreOwnsItsDirectoryFromOpenToClose(t *testing.T) {
	dir, opt, watchesBefore := t.TempDir(), testOptions(nil), watches(t)
	s, _, _, err := Open(dir, opt)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, _, err := Open(dir, opt); !errors.Is(err, ErrLocked) {
		t.Errorf("a second Open: %v", err)
	}
	if _, err := s.ReadChunk(1, 0); !errors.Is(err, ErrChunkDropped) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a chunk that was never stored: %v", err)
	}
	if err := s.Write(nil); err != nil || s.Stats().Written.Log != 0 || s.Close() != nil {
		t.Fatalf("writing nothing: %v", err)
	}
	if open := strings.Join(openDescriptors(t), " "); strings.Contains(open, dir) || watches(t) != watchesBefore {
		t.Errorf("after Close, these are open: %s", open)
	}
	s.Probe()
	for i, err := range []error{s.Write([]consensus.Write{{Commit: 1}}), s.Write(nil), s.Close()} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("call %d after Close: %v", i, err)
		}
	}
	if !s.paced.closing.Load() {
		t.Error("Close has waited for a paced compaction")
	}
	if s.Lost() != nil || s.Waiting() != 0 {
		t.Errorf("after Close, Lost says %v, and Waiting %v", s.Lost(), s.Waiting())
	}
}

func TestEveryCallWorksWithDefaultOptions(t *testing.T) {
	dir, opt := t.TempDir(), Options{Identity: Identity{Mode: ModeSingle}}
	if err := errors.Join(Create(dir, opt), errorOf(Identify(dir, opt)), errorOf(Inspect(dir, opt)), errorOf(Membership(dir, opt))); err != nil {
		t.Fatal(err)
	}
	if o := opt.withDefaults(); o.Logger != slog.Default() || o.memTable != memTableBytes || o.LogFill != logFillBytes {
		t.Errorf("%+v", o)
	}
}

func TestByDefaultAFailureEndsTheProcess(t *testing.T) {
	const variable = "STORAGE_TEST_FAILS"
	if os.Getenv(variable) != "" {
		Options{}.withDefaults().OnFatal(errors.New("the cause"))
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"=1")
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 1 || !bytes.Contains(out, []byte("the cause")) {
		t.Errorf("%v: %s", cmd.ProcessState, out)
	}
}

// A parent that the user may not read can't be synced, and was not made by this user either.
func TestANewStoreOutlastsACrashWithAllItsParents(t *testing.T) {
	mem := newCrashableFS()
	if err := Create("/a/b/data", testOptions(mem)); err != nil {
		t.Fatal(err)
	}
	if _, err := Membership("/a/b/data", testOptions(mem.CrashClone(vfs.CrashCloneCfg{}))); err != nil {
		t.Error(err)
	}
	unreadableRoot := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Path == "/" {
			return os.ErrPermission
		}
		return nil
	}))
	if err := Create("/a/data", testOptions(unreadableRoot)); err != nil {
		t.Error(err)
	}
}

func TestAFailedOpenKeepsNoDescriptor(t *testing.T) {
	dir, watchesBefore := t.TempDir(), watches(t)
	fs := newBrittleFS(vfs.Default, func(op errorfs.Op) bool { return strings.HasSuffix(op.Path, watermarkTemp) })
	if _, _, _, err := Open(dir, testOptions(fs)); err == nil || watches(t) != watchesBefore {
		t.Errorf("%v, and these are open: %s", err, openDescriptors(t))
	}
}
