package vm

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/config/unattend"
	"ringo/internal/wait"
	hw "ringo/machine"
	"ringo/node/log"
	"ringo/node/storage/shares"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// cdDrives changes the media of a powered-on VM, and stores the guest's ejects.
type cdDrives struct {
	vm  *VM
	all [bundle.MaxCDROMs]cdDrive
}

// cdDrive records how a CD drive differs from the definition in effect.
type cdDrive struct {
	lacking atomic.Pointer[error]        // why the medium could not be opened at the start
	ejected atomic.Pointer[bundle.CDROM] // by the guest, until that is stored
	iso     atomic.Pointer[shares.ISO]   // what a medium on a share was when it was inserted
	info    atomic.Pointer[block.Info]   // of the medium that was inserted last; nil if that was none
}

// retryDelay is the wait after an eject could not be stored.
const retryDelay = 10 * time.Second

// OpenMedium opens the medium of a CD drive for a VM; nil if the drive is empty. The caller closes
// it.
func (m *Manager) OpenMedium(vm string, c bundle.CDROM) (block.Disk, error) {
	if c.Disk() == nil {
		return nil, nil
	}
	if c.Share != "" {
		return m.openShared(vm, c.Share, false)
	}
	h, err := m.env.Storage.OpenMedium(m.env.Config.Bundle(), vm, c, m.env.SAN.OpenReadOnly)
	if err != nil {
		return nil, err
	}
	return h, nil
}

// openCDROMs adds the CD drives for one run. An HA VM starts without a medium that this node
// lacks, so that a forgotten ISO does not prevent its failover. Any VM starts without one on a share that is down.
func (s *Backends) openCDROMs(c *hw.Backends) error {
	v, d, kept := s.vm, s.vm.Definition(), s.vm.state().kept
	c.CDROMBus = hw.Bus(d.CDROMBus)
	for i, source := range d.CDROMs {
		var medium block.Disk
		var err error
		switch {
		case kept != nil && source.Disk() != nil && source.Image == "":
			medium, err = kept.deferMedium(i, source)
		case source.Share != "":
			medium, err = v.manager.openShared(d.Name, source.Share, v.state().job == incoming)
		default:
			medium, err = v.manager.OpenMedium(d.Name, source)
		}
		v.drives.all[i].lacking.Store(nil)
		v.drives.noteMedium(i, medium)
		switch {
		case err == nil:
			v.drives.noteISO(i, source)
		case kept == nil && !v.IsHA() && (source.Share == "" || shares.IsUnusable(err)):
			return backendProblem(d, "cdroms", i, err)
		default:
			v.log.Logf(log.LevelWarn, "VM %s: CD drive %d stays empty: %v", d.Name, i, err)
			v.drives.all[i].lacking.Store(&err)
			if source.Share != "" {
				go v.drives.awaitShare(i, source.Share, &err)
			}
		}
		c.CDROMs = append(c.CDROMs, hw.CDROM{Medium: medium, OnEject: func() { v.drives.onEject(i) }})
	}
	if d.Unattend != "" {
		medium := block.NewHandle(ram.NewBytes(unattend.CD(d.Unattend), true), true, nil)
		c.CDROMs = append(c.CDROMs, hw.CDROM{Medium: medium, OnEject: func() {}}) // it is back at the next start
	}
	return nil
}

// load puts a medium into a drive of a powered-on VM. The caller holds op.
func (cd *cdDrives) load(drive int, c bundle.CDROM) error {
	v := cd.vm
	medium, err := v.manager.OpenMedium(v.Name(), c)
	if err != nil {
		return err
	}
	if err := v.dropSecondaries(); err != nil {
		if medium != nil {
			_ = medium.Close() // it was not used
		}
		return err
	}
	cd.all[drive].lacking.Store(nil)
	cd.noteISO(drive, c)
	cd.noteMedium(drive, medium)
	return v.machine().ChangeMedium(drive, medium)
}

// noteMedium records what a live restart needs to know of the medium that goes into a drive. medium may be nil.
func (cd *cdDrives) noteMedium(drive int, medium block.Disk) {
	var info *block.Info
	if medium != nil {
		info = new(medium.Info())
	}
	cd.all[drive].info.Store(info)
}

// reload puts the medium of the definition into a drive that does not have it. The caller holds op.
func (cd *cdDrives) reload(drive int) error {
	v := cd.vm
	if m := v.machine(); IsOn(m.State()) && drive < len(v.Definition().CDROMs) && (m.Ejected(drive) || cd.all[drive].lacking.Load() != nil || cd.isReplaced(drive)) {
		return cd.load(drive, v.Definition().CDROMs[drive])
	}
	return nil
}

// applyMedia loads the media of the next definition into a powered-on VM. If nothing else differs,
// no change stays pending. It returns the errors of the drives that keep their medium. The caller
// holds op and the config store's lock.
func (cd *cdDrives) applyMedia() (failed [bundle.MaxCDROMs]error) {
	v := cd.vm
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if next == nil || !IsOn(last.machine.State()) {
		return failed
	}
	now, changed := *last, false
	now.def = new(*last.def) // with the same Disks, by whose addresses RAM disks are found
	now.def.CDROMs = slices.Clone(last.def.CDROMs)
	for i, c := range next.def.CDROMs[:min(len(next.def.CDROMs), len(now.def.CDROMs))] {
		if c == now.def.CDROMs[i] {
			continue
		}
		text, err := withMedium(now.text, i, c)
		if err = cmp.Or(err, errBusy(v, v.state().job)); err == nil {
			err = cd.load(i, c)
		}
		failed[i] = err
		if err != nil {
			v.log.Logf(log.LevelWarn, "VM %s: CD drive %d gets its new medium at the next start: %v", v.Name(), i, err)
			continue
		}
		now.def.CDROMs[i], now.text, changed = c, text, true
	}
	if changed {
		v.instances.amend(&now)
	}
	return failed
}

// onEject empties a drive in the definition after the guest has ejected its medium. The drive's own
// state survives a reboot or a live migration; the definition covers a power-off or a failover.
func (cd *cdDrives) onEject(drive int) {
	if all := cd.vm.Definition().CDROMs; drive < len(all) && cd.all[drive].ejected.Swap(&all[drive]) == nil {
		go cd.storeEject(drive)
	}
}

// storeEject retries until the eject is stored or obsolete.
func (cd *cdDrives) storeEject(drive int) {
	v := cd.vm
	ejected := &cd.all[drive].ejected
	_ = v.guard(func() error { // it logs a panic
		for told := false; !v.state().deleted && v.manager.Open() == nil; told = true {
			medium := ejected.Load()
			if medium == nil {
				break
			}
			err := v.manager.env.StoreEject(v, drive)
			if err == nil && ejected.CompareAndSwap(medium, nil) {
				break
			}
			if err != nil && !told {
				v.log.Logf(log.LevelWarn, "VM %s: the guest has ejected CD drive %d, which is not stored yet: %v", v.Name(), drive, err)
			}
			wait.Sleep(v.manager.env.Life, retryDelay)
		}
		return nil
	})
}

// ejectDue reports whether the stored definition has a medium that the guest has ejected.
func (cd *cdDrives) ejectDue(drive int) bool {
	medium, all, m := cd.all[drive].ejected.Load(), cd.vm.Latest().CDROMs, cd.vm.machine()
	return medium != nil && drive < len(all) && all[drive] == *medium && (m.Ejected(drive) || !IsOn(m.State()))
}
