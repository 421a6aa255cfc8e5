package vm

import (
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	hw "ringo/machine"
	"ringo/node/log"
	"ringo/storage/block"
)

// retryDelay is the wait after an eject could not be stored.
const retryDelay = 10 * time.Second

// OpenMedium opens the medium of a CD drive for a VM; nil if the drive is empty. The caller closes
// it.
func (m *Manager) OpenMedium(vm string, c bundle.CDROM) (block.Disk, error) {
	if c.Disk() == nil {
		return nil, nil
	}
	h, err := m.env.Storage.OpenMedium(m.env.Config.Bundle(), vm, c, m.env.SAN.OpenReadOnly)
	if err != nil {
		return nil, err
	}
	return h, nil
}

// openCDROMs adds the CD drives for one run. An HA VM starts without a medium that this node
// lacks, so that a forgotten ISO does not prevent its failover.
func (s *Backends) openCDROMs(c *hw.Cards) error {
	v, d := s.vm, s.vm.Definition()
	for i, source := range d.CDROMs {
		medium, err := v.manager.OpenMedium(d.Name, source)
		switch {
		case err != nil && !v.IsHA():
			return backendProblem(d, "cdroms", i, err)
		case err != nil:
			v.log.Logf(log.LevelWarn, "VM %s: CD drive %d stays empty: %v", d.Name, i, err)
		}
		c.CDROMs = append(c.CDROMs, hw.CDROM{Medium: medium, OnEject: func() { go v.storeEject(i) }})
	}
	return nil
}

// load puts a medium into a drive of a VM that is on. The caller holds op.
func (v *VM) load(drive int, c bundle.CDROM) error {
	medium, err := v.manager.OpenMedium(v.Name(), c)
	if err != nil {
		return err
	}
	return v.machine().ChangeMedium(drive, medium)
}

// applyMedia gives a VM that is on the media of its next definition at once. If nothing else
// differs, no change stays pending. The caller holds op and the config store's lock.
func (v *VM) applyMedia() {
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if next == nil || !IsOn(last.machine.State()) || v.state().job != noJob {
		return
	}
	now, changed := *last, false
	now.def = new(*last.def) // with the same Disks, by whose addresses RAM disks are found
	now.def.CDROMs = slices.Clone(last.def.CDROMs)
	for i, c := range next.def.CDROMs[:min(len(next.def.CDROMs), len(now.def.CDROMs))] {
		if c == now.def.CDROMs[i] {
			continue
		}
		text, err := withMedium(now.text, i, c)
		if err == nil {
			err = v.load(i, c)
		}
		if err != nil {
			v.log.Logf(log.LevelWarn, "VM %s: CD drive %d gets its new medium at the next start: %v", v.Name(), i, err)
			continue
		}
		now.def.CDROMs[i], now.text, changed = c, text, true
	}
	if !changed {
		return
	}
	same := now.def.Same(next.def)
	if same {
		now.text = next.text
	}
	if v.instances.current.Store(&now); same {
		v.instances.next.Store(nil)
		_ = next.machine.Close() // it has never run
	}
}

// storeEject empties a drive in the definition, since the guest has ejected its medium. The drive
// itself holds that over a reboot or a live migration; this holds it over a power-off or failover.
func (v *VM) storeEject(drive int) {
	if v.ejecting[drive].Swap(true) {
		return
	}
	_ = v.guard(func() error { // it logs a panic
		for told := false; v.machine().Ejected(drive) && v.manager.Open() == nil; told = true {
			if err := v.manager.env.StoreEject(v, drive); err != nil && !told {
				v.log.Logf(log.LevelWarn, "VM %s: the guest has ejected CD drive %d, which is not stored yet: %v", v.Name(), drive, err)
			}
			if v.machine().Ejected(drive) {
				wait.Sleep(v.manager.env.Life, retryDelay)
			}
		}
		return nil
	})
	if v.ejecting[drive].Store(false); v.machine().Ejected(drive) && v.manager.Open() == nil {
		time.AfterFunc(retryDelay, func() { v.storeEject(drive) }) // it was ejected again just now
	}
}
