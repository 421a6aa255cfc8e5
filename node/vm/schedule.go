package vm

import (
	"strconv"

	"ringo/config/settings"
)

// applySchedule gives a VM that is on the snapshot schedule of its next definition, so that this change
// does not stay pending. The schedule itself always follows the latest definition.
func (v *VM) applySchedule() {
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if next == nil || !IsOn(last.machine.State()) || errBusy(v, v.state().job) != nil {
		return
	}
	d := new(*last.def)
	if d.SnapshotEvery, d.SnapshotKeep = next.def.SnapshotEvery, next.def.SnapshotKeep; d.Same(last.def) {
		return
	}
	every, keep := "", ""
	if d.SnapshotEvery != 0 {
		every, keep = d.SnapshotEvery.String(), strconv.Itoa(d.SnapshotKeep)
	}
	if text, err := settings.SetKeys(last.text, [][2]string{{"snapshot-every", every}, {"snapshot-keep", keep}}); err == nil { // else it stays pending
		now := *last
		now.def, now.text = d, text
		v.instances.amend(&now)
	}
}
