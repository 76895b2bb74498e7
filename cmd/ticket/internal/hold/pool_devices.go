package hold

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
)

// heldDevicesVariable lists the devices of all enclosing jobs. TICKET_KEYS has only those of the innermost.
const heldDevicesVariable = "TICKET_HELD_DEVICES"

// savingTime is how long after its last change a file may be only half saved.
const savingTime = time.Second

// deviceList is what one job knows about the devices of its pool.
type deviceList struct {
	file      pool.File
	take      int
	first     []string          // the keys that were allowed at the first reading
	failures  map[string]string // by key, how the device's latest check has failed
	warn      func(text string)
	hasWarned bool
}

// openPool returns nil without --pool. It fails if the job could never get its devices.
func (f *RunFlags) openPool(warn func(text string)) (*deviceList, error) {
	if f.Pool == "" {
		return nil, nil
	}
	l := &deviceList{file: pool.File{Path: f.Pool}, take: *f.Take, failures: map[string]string{}, warn: warn}
	err := l.readFirst()
	if err != nil && mayBeHalfSaved(f.Pool) {
		time.Sleep(savingTime)
		err = l.readFirst()
	}
	for _, warning := range l.file.Warnings() {
		warn(warning)
	}
	return l, err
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

func (l *deviceList) readAgain() {
	if err := l.file.Read(); err != nil && !l.hasWarned {
		l.hasWarned = true
		l.warn(fmt.Sprintf("going on with the last valid reading of the pool: %v", err))
	}
}

// allowed are the devices to which the job's environment confines it.
func (l *deviceList) allowed() pool.Devices { return l.file.Devices.Narrow(os.LookupEnv) }

// in returns the keys of the allowed devices that are not out.
func (l *deviceList) in() []string {
	return slices.DeleteFunc(l.allowed(), func(d pool.Device) bool { return d.Out }).Keys()
}

// good returns the keys of the devices that are in, and have not failed their latest check.
func (l *deviceList) good() []string {
	return slices.DeleteFunc(l.in(), func(key string) bool { return l.failures[key] != "" })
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
	allowed := l.allowed()
	for _, key := range keys {
		switch d, found := allowed.Find(key); {
		case !found:
			faults = append(faults, key+" is no longer in the pool")
		case d.Out && d.Comment != "":
			faults = append(faults, fmt.Sprintf("%s is out (%s)", key, output.Printable(d.Comment)))
		case d.Out:
			faults = append(faults, key+" is out")
		case l.failures[key] != "":
			faults = append(faults, fmt.Sprintf("%s failed its check (%s)", key, l.failures[key]))
		}
	}
	return faults
}

// withFaults adds to text what is wrong with any device of the pool.
func (l *deviceList) withFaults(text string) string {
	return strings.Join(append([]string{text}, l.faults(union(l.first, l.allowed().Keys()))...), "; ")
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
