package vm

import (
	"cmp"
	"strconv"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/log"
)

// applyTuning applies memory-min, memory-buffer and memory-weight of the next definition to a
// powered-on dynamic VM. If nothing else differs, no change stays pending. The caller holds op and
// the config store's lock.
func (v *VM) applyTuning() {
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if next == nil || !IsOn(last.machine.State()) {
		return
	}
	d, changed := tuned(last.def, next.def)
	if !changed {
		return
	}
	text, err := withTuning(last.text, d)
	if err = cmp.Or(err, errBusy(v, v.state().job)); err == nil {
		err = v.memory.update(d)
	}
	if err != nil {
		v.log.Logf(log.LevelWarn, "VM %s: gets its new memory settings at the next start: %v", v.Name(), err)
		return
	}
	now := *last
	now.def, now.text = d, text
	v.instances.amend(&now)
}

// tuned returns a running VM's definition with those settings of the next one that need no restart.
// A VM cannot switch between static and dynamic memory while it runs.
func tuned(last, next *bundle.VM) (d *bundle.VM, changed bool) {
	d = new(*last) // with the same Disks, by whose addresses RAM disks are found
	d.MemoryBuffer, d.MemoryWeight = next.MemoryBuffer, next.MemoryWeight
	if next.Memory == last.Memory { // a minimum is valid only beside its memory
		d.MemoryMin = next.MemoryMin
	}
	return d, last.Dynamic() && next.Dynamic() && d.Dynamic() && !d.Same(last)
}

// withTuning writes the settings that tuned changes into the text of a definition.
func withTuning(definition []byte, d *bundle.VM) ([]byte, error) {
	least := ""
	if d.MemoryMin != 0 {
		least = bundle.FormatSize(d.MemoryMin)
	}
	return settings.SetKeys(definition, [][2]string{
		{"memory-min", least}, {"memory-buffer", strconv.Itoa(d.MemoryBuffer)}, {"memory-weight", strconv.Itoa(d.MemoryWeight)},
	})
}
