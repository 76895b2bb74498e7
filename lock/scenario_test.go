package lock

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var rewrite = flag.Bool("rewrite", false, "write what the table answers into testdata")

// TestScenarios plays the stories in testdata. A line is a comment, something
// that happens, or (after ">") what must follow from it:
//
//	start REGIME [FLAGS]    a LeaderStart; REGIME is lazy or strict, FLAGS are
//	                        rules=, keys=, waiters=, waiters-per-key=, seed=, grant-after-ms=, wait-zero-blocks, release-on-gone
//	at TIME COMMAND         an entry; TIME is log time
//	and [N] COMMAND         one more command, or N times, in the same entry
//	due [waited] max=N      what AppendExpires gives at the time of the last entry
//	sweep max=N             an entry made of that, as the node proposes it
//	upgrade [rules=]        the switch to rules 3, or to those given
//	next, list, counts      what the table shows; also queue key=, inspect key=, history [key=], refusals [key=]
//
// COMMAND is nothing (the entry only moves time) or one of
//
//	acquire CONN owner= wait= lease= key=     release CONN token= key=
//	keep CONN token= lease= key=              gone CONN
//	expire token= key=                        free CONN token= key=
//	acquire-set CONN owner= wait-ms= lease= keys=a,b,c
//	release-set CONN owner= token= keys=a,b,c
//	request CONN number= try= limit= wait-ms= lease-ms= keys= note=
//	renew CONN token= lease-ms= key=          withdraw CONN number= key=
//	identify CONN address= secret=            force CONN token= key=
//	clock unix=                               drain
//	release-later CONN token= delay-ms= key=
//	request CONN ... take= holder=            an S; the holder is a text, hashed with no secret's name
//	request CONN ... take= stamp-ms=          a T
//	renew-holder CONN number= lease-ms= holder= keys=
//	find-holder CONN number= holder= keys=
func TestScenarios(t *testing.T) {
	for _, path := range scenarios(t) {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			got := play(t, string(text), false)
			if *rewrite {
				if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			} else {
				compareLines(t, got, string(text))
			}
			compareLines(t, play(t, string(text), true), got)
		})
	}
}

func scenarios(t testing.TB) []string {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scenario in testdata: %v", err)
	}
	return paths
}

func compareLines(t *testing.T, got, want string) {
	t.Helper()
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(g), len(w)) {
		if g[i] != w[i] {
			t.Fatalf("line %d:\ngot  %s\nwant %s", i+1, g[i], w[i])
		}
	}
	if len(g) != len(w) {
		t.Fatalf("got %d lines, want %d", len(g), len(w))
	}
}

// player plays one story.
type player struct {
	t     testing.TB
	table *Table
	out   []string // the story again, with what the table answers
	again int      // how often the last of out was said again
}

// play returns the story with what the table answers. With restored, a copy
// out of a snapshot takes the table's place before each line.
func play(t testing.TB, story string, restored bool) string {
	p := &player{t: t, table: New()}
	lines := strings.Split(strings.TrimRight(story, "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if strings.HasPrefix(line, ">") {
			continue
		}
		p.out = append(p.out, line)
		if line == "" || line[0] == '#' {
			continue
		}
		commands := []string{line}
		for i+1 < len(lines) && strings.HasPrefix(lines[i+1], "and ") {
			i++
			commands = append(commands, lines[i])
			p.out = append(p.out, lines[i])
		}
		if restored {
			p.table = copyOf(t, p.table)
		}
		p.step(commands)
	}
	return strings.Join(p.out, "\n") + "\n"
}

func (p *player) step(lines []string) {
	words := strings.Fields(lines[0])
	args := parseArgs(p.t, words)
	switch words[0] {
	case "start":
		p.table.Start(p.table.now, args.settings(words[1]))
	case "at":
		at, err := time.ParseDuration(words[1])
		if err != nil {
			p.t.Fatalf("%q: %v", lines[0], err)
		}
		batch := appendCommand(p.t, nil, words[2:])
		for _, line := range lines[1:] {
			batch = appendRepeated(p.t, batch, strings.Fields(line)[1:])
		}
		p.table.Apply(Time(at), batch, p)
	case "due":
		batch, _, _ := p.table.AppendExpires(nil, p.table.now, args.flag("waited"), int(args.number("max")), ExpiresBytes)
		p.show(batch)
	case "sweep":
		batch, n, _ := p.table.AppendExpires(nil, p.table.now, args.flag("waited"), int(args.number("max")), ExpiresBytes)
		p.say("%d proposed", n)
		p.table.Apply(p.table.now, batch, p)
	case "next":
		p.say("wait %s, expiry %s, of waited keys %s", when(p.table.NextWait()), when(p.table.NextExpiry(false)), when(p.table.NextExpiry(true)))
	case "list":
		p.table.List(func(h *LockInfo) bool {
			set := ""
			if h.Keys > 1 {
				set = some(" of=", h.Keys)
			}
			p.say("%s token=%d owner=%d from %s to %s waiters=%d%s", h.Key, h.Token, h.Owner, seconds(h.Granted), seconds(h.Deadline), h.Waiters, set+nameText(h.Identity)+word(" holder-id", h.HasHolderID)+word(" pinned", h.Pinned))
			return true
		})
	case "upgrade":
		if err := p.table.Upgrade(uint32(cmp.Or(args.sized("rules", 32), ExtendedVersion))); err != nil {
			p.t.Fatal(err)
		}
	case "queue":
		p.table.Queue(args.values["key"], p.showWaiter)
	case "inspect":
		found := p.table.Inspect([]byte(args.values["key"]))
		p.say("%s waiters=%d", cmp.Or(reasonNames[found.Reason], "free"), found.Waiters)
	case "history":
		p.table.History(args.values["key"], p.showEnd)
	case "refusals":
		p.table.Refusals(args.values["key"], p.showRefused)
	case "counts":
		p.say("keys=%d waiters=%d last-token=%d%s", p.table.Keys(), p.table.Waiters(), p.table.LastToken(), some(" reserved=", p.table.Reserved())+some(" detached=", p.table.Detached()))
	default:
		p.t.Fatalf("what is %q?", lines[0])
	}
}

func (p *player) showWaiter(w *WaiterInfo) bool {
	p.say("owner=%d since %s detached=%v%s", w.Owner, seconds(w.Since), w.Detached, nameText(w.Identity)+some(" take=", w.Take)+word(" holder-id", w.HasHolderID))
	return true
}

func (p *player) showEnd(e *End) bool {
	p.say("%s token=%d %s at %s%s", e.Key, e.Token, e.Reason, seconds(e.Ended),
		some(" unix=", int(e.UnixNanos/1e9))+some(" waiters=", e.Waiters)+some(" waited-ms=", int(e.Waited/millisecond))+nameText(e.Identity)+word(" holder-id", e.HasHolderID))
	return true
}

func (p *player) showRefused(r *Refused) bool {
	p.say("%s %s count=%d way=%s%s", r.Key, r.How, r.Count, cmp.Or(reasonNames[r.Reason], r.OtherKey, "none"), some(" take=", r.Take)+word(" holder-id", r.HasHolderID))
	return true
}

var reasonNames = [...]string{
	RefusedHeld: "held", RefusedDone: "done", RefusedReserved: "reserved", RefusedWaitingPeriod: "waiting-period",
	RefusedSuperseded: "superseded", RefusedHolderConflict: "holder-conflict", RefusedNothingHeld: "nothing-held",
}

// word is nothing for false.
func word(text string, shown bool) string {
	if !shown {
		return ""
	}
	return text
}

func nameText(n Identity) string {
	if n == (Identity{}) {
		return ""
	}
	return fmt.Sprintf(" name=%q", n)
}

// Outcome makes player a Sink.
func (p *player) Outcome(o *Outcome) {
	letter := resultLetters[o.Result : o.Result+1]
	key := string(o.Key)
	if o.Keys > 1 {
		key += some(" keys=", o.Keys)
	}
	if o.HasPlace {
		key += fmt.Sprint(" place=", o.Place)
	}
	if r := o.Receipt; r != nil {
		key += fmt.Sprintf(" has=%s left=%s%s", strings.Join(r.Keys, ","), seconds(r.Remaining), word(" pinned", r.Pinned))
	}
	if r := o.Refusal; r != nil {
		key += fmt.Sprintf(" %s at %s%s", reasonNames[r.Reason], r.Key, some(" holders=", r.Holders))
	}
	switch o.Result {
	case Granted:
		p.say("c%d %s token=%d owner=%d key=%s", o.Conn, letter, o.Token, o.Owner, key)
	case TimedOut, Busy, Withdrawn:
		p.say("c%d %s owner=%d key=%s", o.Conn, letter, o.Owner, key)
	default:
		p.say("c%d %s token=%d%s key=%s", o.Conn, letter, o.Token, some(" owner=", int(o.Owner)), key)
	}
}

// some is nothing for 0.
func some(name string, n int) string {
	if n == 0 {
		return ""
	}
	return name + strconv.Itoa(n)
}

// say adds a line, or counts it if it is the one before.
func (p *player) say(format string, args ...any) {
	line := "> " + fmt.Sprintf(format, args...)
	last := &p.out[len(p.out)-1]
	if *last == line {
		p.again = 2
	} else if *last == fmt.Sprintf("%s (%d times)", line, p.again) {
		p.again++
	} else {
		p.out = append(p.out, line)
		return
	}
	*last = fmt.Sprintf("%s (%d times)", line, p.again)
}

// show says the expires of a batch.
func (p *player) show(batch []byte) {
	var c command
	for len(batch) > 0 {
		batch = batch[c.decode(batch):]
		p.say("expire token=%d key=%s", c.token, c.keys.first)
	}
}

func when(at Time, ok bool) string {
	if !ok {
		return "none"
	}
	return "at " + seconds(at)
}

func seconds(at Time) string {
	s := fmt.Sprintf("%d.%09d", at/1e9, at%1e9)
	return strings.TrimRight(strings.TrimRight(s, "0"), ".") + "s"
}

// arguments are the name=value words of a line, and the bare ones.
type arguments struct {
	t      testing.TB
	values map[string]string
	unused map[string]bool // the names with a value that nothing has asked for
}

func parseArgs(t testing.TB, words []string) arguments {
	a := arguments{t, map[string]string{}, map[string]bool{}}
	for _, word := range words {
		name, value, hasValue := strings.Cut(word, "=")
		a.values[name] = value
		if hasValue {
			a.unused[name] = true
		}
	}
	return a
}

func (a arguments) flag(name string) bool {
	_, ok := a.values[name]
	return ok
}

func (a arguments) text(name string) string {
	delete(a.unused, name)
	return a.values[name]
}

// number is 0 when it is not given.
func (a arguments) number(name string) uint64 { return a.sized(name, 64) }

// sized is a number that must fit into so many bits.
func (a arguments) sized(name string, bits int) uint64 {
	if !a.flag(name) {
		return 0
	}
	n, err := strconv.ParseUint(a.text(name), 10, bits)
	if err != nil {
		a.t.Fatalf("%s: %v", name, err)
	}
	return n
}

func (a arguments) keys() (keys [][]byte) {
	for key := range strings.SplitSeq(a.text("keys"), ",") {
		keys = append(keys, []byte(key))
	}
	return keys
}

// holder is zero when it is not given.
func (a arguments) holder() HolderID {
	if !a.flag("holder") {
		return HolderID{}
	}
	return HashHolder("", []byte(a.text("holder")))
}

func (a arguments) settings(regime string) Settings {
	s := Settings{
		Version: ExtendedVersion, MaxKeys: 1000, MaxWaiters: 1000, MaxWaitersPerKey: 1000,
		WaitZeroBlocks:      a.flag("wait-zero-blocks"),
		ReleaseOnDisconnect: a.flag("release-on-gone"),
		TakeOverExpired:     regime == "lazy",
		TokenSeed:           a.number("seed"),
		GrantAfter:          Time(a.number("grant-after-ms")) * millisecond,
	}
	if regime != "lazy" && regime != "strict" {
		a.t.Fatalf("no regime %q", regime)
	}
	for name, cap := range map[string]*uint32{"rules": &s.Version, "keys": &s.MaxKeys, "waiters": &s.MaxWaiters, "waiters-per-key": &s.MaxWaitersPerKey} {
		if a.flag(name) {
			*cap = uint32(a.sized(name, 32))
		}
	}
	return s
}

// appendRepeated appends a command as often as a number before it says.
func appendRepeated(t testing.TB, b []byte, words []string) []byte {
	times, err := strconv.Atoi(words[0])
	if err != nil {
		return appendCommand(t, b, words)
	}
	for range times {
		b = appendCommand(t, b, words[1:])
	}
	return b
}

func appendCommand(t testing.TB, b []byte, words []string) []byte {
	if len(words) == 0 {
		return b
	}
	named := map[string]bool{}
	for _, word := range words {
		name, _, _ := strings.Cut(word, "=")
		if named[name] {
			t.Fatalf("%q has %s twice", words, name)
		}
		named[name] = true
	}
	a := parseArgs(t, words)
	b = a.appendCommand(b, words)
	for name := range a.unused { // or a typo would leave the story testing something else
		t.Fatalf("%q: the command takes no %s", words, name)
	}
	return b
}

func (a arguments) appendCommand(b []byte, words []string) []byte {
	var c Conn
	if len(words) > 1 && words[1][0] == 'c' {
		n, err := strconv.ParseUint(words[1][1:], 10, 64)
		if err != nil {
			a.t.Fatalf("connection: %v", err)
		}
		c = Conn(n)
	}
	key := func() []byte { return []byte(a.text("key")) }
	switch words[0] {
	case "acquire":
		return AppendAcquire(b, c, a.number("owner"), uint16(a.sized("wait", 16)), uint16(a.sized("lease", 16)), key())
	case "release":
		return AppendRelease(b, c, a.number("token"), key())
	case "keep":
		return AppendKeep(b, c, a.number("token"), uint16(a.sized("lease", 16)), key())
	case "gone":
		return AppendDisconnect(b, c)
	case "expire":
		return AppendExpire(b, a.number("token"), key())
	case "free":
		return AppendRevoke(b, c, a.number("token"), key())
	case "acquire-set":
		return AppendAcquireSet(b, c, a.number("owner"), uint32(a.sized("wait-ms", 32)), uint16(a.sized("lease", 16)), a.keys())
	case "request":
		return AppendRequest(b, c, &Request{
			Number: a.number("number"), WaitMillis: uint32(a.sized("wait-ms", 32)), LeaseMillis: uint32(a.sized("lease-ms", 32)),
			Limit: uint16(a.sized("limit", 16)), Try: uint16(a.sized("try", 16)), Keys: a.keys(), Note: []byte(a.text("note")),
			Take: int(a.sized("take", 8)), Holder: a.holder(), Stamp: Time(a.number("stamp-ms")) * millisecond,
		})
	case "renew-holder":
		return AppendRenewHolder(b, c, a.number("number"), uint32(a.sized("lease-ms", 32)), a.holder(), a.keys())
	case "find-holder":
		return AppendFindHolder(b, c, a.number("number"), a.holder(), a.keys())
	case "release-later":
		return AppendReleaseLater(b, c, a.number("token"), uint32(a.sized("delay-ms", 32)), key())
	case "renew":
		return AppendRenew(b, c, a.number("token"), uint32(a.sized("lease-ms", 32)), key())
	case "withdraw":
		return AppendWithdraw(b, c, a.number("number"), key())
	case "force":
		return AppendForce(b, c, a.number("token"), key())
	case "identify":
		return AppendIdentify(b, c, a.text("address"), a.text("secret"))
	case "clock":
		return AppendClock(b, int64(a.number("unix"))*1e9)
	case "drain":
		return AppendDrain(b)
	case "release-set":
		return AppendReleaseSet(b, c, a.number("owner"), a.number("token"), a.keys())
	}
	a.t.Fatalf("what is the command %q?", words)
	return nil
}

// copyOf takes a table through a snapshot.
func copyOf(t rapid.TB, table *Table) *Table {
	t.Helper()
	restorer := NewRestorer()
	snapshot := table.Snapshot()
	for last := false; !last; {
		var chunk []byte
		chunk, last = snapshot.Next(100)
		if err := restorer.Add(chunk); err != nil {
			t.Fatal(err)
		}
	}
	restored, err := restorer.Table()
	if err != nil {
		t.Fatal(err)
	}
	return restored
}
