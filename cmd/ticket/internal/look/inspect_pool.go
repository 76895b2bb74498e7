package look

import (
	"fmt"
	"strconv"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
	"ticketing/cmd/ticket/internal/remote"
)

// deviceState is the column STATE of inspect --pool.
type deviceState string

// The states of a device.
const (
	StateFree     deviceState = "free"
	StateReserved deviceState = "reserved"
	stateHeld     deviceState = "held"
	stateOut      deviceState = "out" // even if it is still held
)

// StateOf is the state of a key as the server sees it.
func StateOf(found *client.Inspection) deviceState {
	switch {
	case found.Holders > 0:
		return stateHeld
	case found.Waiters > 0:
		return StateReserved
	}
	return StateFree
}

// inspectedDevice is an element of the JSON result of inspect --pool.
type inspectedDevice struct {
	inspection
	State     deviceState       `json:"state"`
	Variables map[string]string `json:"variables"`
	Comment   string            `json:"comment"`
}

// inspectPool is Run with --pool. It lists the whole file, whatever variables are set.
func (f *InspectFlags) inspectPool(g *remote.Globals, out *output.Streams) error {
	file := pool.File{Path: f.Pool}
	if err := file.Read(); err != nil {
		return exit.Error{Code: exit.Usage, Err: fmt.Errorf("--pool: %w", err)}
	}
	for _, warning := range file.Warnings() {
		out.Warnf("%s", warning)
	}
	found, err := inspect(g, file.Devices.Keys())
	if err != nil {
		return g.Folder.Advise(err)
	}
	styles := map[deviceState]output.Style{StateFree: output.Green, StateReserved: output.Yellow, stateHeld: output.Plain, stateOut: output.Red}
	var devices []inspectedDevice
	var t output.Table
	t.Add(output.Bold, "KEY", "STATE", "HELD", "LEFT", "WAITERS", "HOLDER")
	for i, d := range file.Devices {
		state, lock := StateOf(found[i]), HeldLockOf(found[i])
		held, left, holder := "-", "-", lock.listed()
		if state == stateHeld {
			held, left = output.RoughDuration(lock.HeldS), output.RoughDuration(lock.RemainingS)
		}
		if d.Out {
			state = stateOut
		}
		if d.Out && d.Comment != "" {
			holder += "  # " + output.Printable(d.Comment)
		}
		t.Add(styles[state], d.Key, string(state), held, left, strconv.Itoa(found[i].Waiters), holder)
		devices = append(devices, inspectedDevice{inspectionOf(found[i]), state, d.Variables, d.Comment})
	}
	return out.Result(map[string]any{"devices": devices}, "%s", t.Render(out.Paint))
}
