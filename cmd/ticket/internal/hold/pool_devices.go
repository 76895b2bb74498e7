package hold

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
)

// heldDevicesVariable lists the devices of all enclosing jobs. TICKET_KEYS has only those of the innermost.
const heldDevicesVariable = "TICKET_HELD_DEVICES"

// savingTime is how long after its last change a file may be only half saved.
const savingTime = time.Second

// spreadingTime is how long all waiting jobs take to read a change of the file, and to ask again.
const spreadingTime = rereadEvery + rereadEvery/4

// deviceList is what one job knows about the devices of its pool.
type deviceList struct {
	file     pool.File
	take     int
	hasCheck bool
	first    []string             // the keys that were allowed at the first reading
	invalid  error                // why the file that is there now cannot be used, or nil
	cameIn   map[string]time.Time // by key, when the job saw the device come in
	health   map[string]*health   // by key, for the devices that have been checked
	warn     func(text string)
	warnedOf []string
}

// openPool returns nil without --pool. It fails if the job could never get its devices.
func (f *RunFlags) openPool(warn func(text string)) (*deviceList, error) {
	if f.Pool == "" {
		return nil, nil
	}
	l := &deviceList{
		file: pool.File{Path: f.Pool}, take: *f.Take, hasCheck: f.Check != nil,
		cameIn: map[string]time.Time{}, health: map[string]*health{}, warn: warn,
	}
	err := l.whenSaved(l.readFirst)
	l.warnOnce(l.file.Warnings()...)
	return l, err
}

func (l *deviceList) warnOnce(warnings ...string) {
	for _, text := range warnings {
		if !slices.Contains(l.warnedOf, text) {
			l.warnedOf = append(l.warnedOf, text)
			l.warn(text)
		}
	}
}

// whenSaved calls read, and once more if an editor may have been writing the file.
func (l *deviceList) whenSaved(read func() error) error {
	err := read()
	if err != nil && mayBeHalfSaved(l.file.Path) {
		time.Sleep(savingTime)
		err = read()
	}
	return err
}

func mayBeHalfSaved(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && time.Since(info.ModTime()) < savingTime
}

func (l *deviceList) readFirst() error {
	if err := l.file.Read(); err != nil {
		return fmt.Errorf("--pool: %w", err)
	}
	all := l.file.Devices
	for _, key := range enclosingKeys() {
		if _, found := all.Find(key); found {
			return fmt.Errorf("this command runs inside a job that holds %s of the same pool, and such jobs can wait for each other forever: "+
				"let the outer ticket run take all the devices, with --take", key)
		}
	}
	if err := all.CheckEnvironment(os.LookupEnv); err != nil {
		return fmt.Errorf("%s: %w", l.file.Path, err)
	}
	if len(all) < l.take {
		return fmt.Errorf("--take %d is more than the number of devices in %s, which is %d", l.take, l.file.Path, len(all))
	}
	l.first = l.allowed().Keys()
	if len(l.first) < l.take {
		return fmt.Errorf("the job needs %d of the devices in %s, but is confined to %d by %s in its environment",
			l.take, l.file.Path, len(l.first), strings.Join(all.SetIn(os.LookupEnv), " and "))
	}
	return nil
}

// readAgain allows no device while the file is invalid, because the mistyped line may be meant to take one out.
// A file that has vanished keeps its last reading, since scripts delete theirs.
func (l *deviceList) readAgain() {
	before := l.in()
	if err := l.whenSaved(l.file.Read); errors.Is(err, fs.ErrNotExist) {
		l.warnOnce(fmt.Sprintf("going on with the last reading of the pool: %v", err))
	} else {
		l.invalid = err
		l.warnOnce(l.file.Warnings()...)
	}
	for _, key := range l.in() {
		if slices.Contains(before, key) {
			continue
		}
		l.cameIn[key] = time.Now()
		if failure := l.failureOf(key); failure != nil && !failure.isStuck { // it was probably repaired
			delete(l.health, key)
		}
	}
}

// knownToAllAt returns when each waiting job will have seen that these devices are in.
func (l *deviceList) knownToAllAt(keys []string) (at time.Time) {
	for _, key := range keys {
		if known := l.cameIn[key].Add(spreadingTime); known.After(at) {
			at = known
		}
	}
	return at
}

// allowed are the devices to which the job's environment confines it.
func (l *deviceList) allowed() pool.Devices {
	if l.invalid != nil {
		return nil
	}
	return l.file.Devices.Narrow(os.LookupEnv)
}

// in returns the keys of the allowed devices that are not out.
func (l *deviceList) in() []string {
	return slices.DeleteFunc(l.allowed(), func(d pool.Device) bool { return d.Out }).Keys()
}

// find returns those devices with these keys that are in, in the order of keys.
func (l *deviceList) find(keys []string) (devices pool.Devices) {
	allowed := l.allowed()
	for _, key := range keys {
		if d, found := allowed.Find(key); found && !d.Out {
			devices = append(devices, d)
		}
	}
	return devices
}

// faults says what is wrong with each of these devices that is not good.
func (l *deviceList) faults(keys []string) (faults []string) {
	if l.invalid != nil {
		return []string{l.invalid.Error()}
	}
	allowed := l.allowed()
	for _, key := range keys {
		d, found := allowed.Find(key)
		switch failure := l.failureOf(key); {
		case !found:
			faults = append(faults, key+" is no longer in the pool")
		case d.Out && d.Comment != "":
			faults = append(faults, fmt.Sprintf("%s is out (%s)", key, output.Printable(d.Comment)))
		case d.Out:
			faults = append(faults, key+" is out")
		case failure != nil:
			faults = append(faults, fmt.Sprintf("%s failed its check (%s)", key, failure.text))
		}
	}
	return faults
}

// withFaults adds to text what is wrong with any device of the pool.
func (l *deviceList) withFaults(text string) string {
	return strings.Join(append([]string{text}, l.faults(union(l.first, l.allowed().Keys()))...), "; ")
}

func (l *deviceList) tooFewGood() error {
	text := l.withFaults(l.wanted() + " not acquired: too few good ones were found")
	return exit.Error{Code: exit.NotAcquired, Err: exit.WithReason(errors.New(text), exit.ReasonNoDevices)}
}

// wanted says what the job asks for.
func (l *deviceList) wanted() string {
	if l.take == 1 {
		return "a device of " + l.file.Path
	}
	return fmt.Sprintf("%d devices of %s", l.take, l.file.Path)
}

// enclosingKeys are the keys that the jobs around this one have taken from pools.
func enclosingKeys() []string {
	return strings.Fields(os.Getenv(heldDevicesVariable) + " " + os.Getenv("TICKET_KEYS"))
}

// variablesFor returns what a command or a check needs to know about its devices.
func variablesFor(devices pool.Devices) map[string]string {
	variables := devices.Variables()
	variables["TICKET_KEYS"] = strings.Join(devices.Keys(), " ")
	variables[heldDevicesVariable] = strings.Join(union(enclosingKeys(), devices.Keys()), " ")
	return variables
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// export sets variables of a pool in ticket's own environment, which the guard passes on.
func export(variables map[string]string) (restore func()) {
	before := map[string]string{}
	for name, value := range variables {
		if old, isSet := os.LookupEnv(name); isSet {
			before[name] = old
		}
		_ = os.Setenv(name, value) // the file's parser has refused what would fail here
	}
	return func() {
		for name := range variables {
			_ = os.Unsetenv(name)
		}
		export(before)
	}
}
