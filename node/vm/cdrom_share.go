package vm

import (
	"fmt"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/internal/limits"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/storage/shares"
	"ringo/storage/block"
)

// shareRetry is the interval between attempts to open a missing medium.
const shareRetry = 5 * time.Second

// openShared opens an ISO image on a share. A guest that is migrated or resumed has already seen the medium, so it
// keeps it even during an outage.
func (m *Manager) openShared(vm, full string, arriving bool) (block.Disk, error) {
	iso, err := m.env.Shares.ProbeQuickly(full)
	if err != nil {
		known := false
		if iso, known = m.env.Shares.Known(full); !known || !arriving {
			return nil, err
		}
	}
	var once sync.Once
	h, err := storage.OpenSharedMedium(m.env.Shares, vm, full, iso, func(err error) {
		once.Do(func() { m.env.Log.Warnf("VM %s: its CD %s cannot be read: %v", vm, full, err) })
	})
	if err != nil {
		return nil, err
	}
	return h, nil
}

// Shares returns the node's shares.
func (m *Manager) Shares() *shares.Manager { return m.env.Shares }

// awaitShare inserts a medium that was missing at the start, once its share is back. It gives up when the VM stops or
// the medium is changed.
func (cd *cdDrives) awaitShare(drive int, full string, why *error) {
	v := cd.vm
	wanted := func() bool {
		return cd.all[drive].lacking.Load() == why && (IsOn(v.machine().State()) || v.Busy() != nil) && !v.state().deleted
	}
	for wait.Sleep(v.manager.env.Life, shareRetry) {
		v.op.Lock() // the start may still be in progress
		due := wanted()
		v.op.Unlock()
		if !due {
			return
		}
		if _, err := v.manager.env.Shares.Probe(full); err != nil {
			continue
		}
		_ = v.operate(func() error { // after a failure the drive still lacks it
			if !wanted() || v.Busy() != nil {
				return nil
			}
			err := cd.reload(drive)
			if err == nil {
				v.log.Logf(log.LevelInfo, "VM %s: CD drive %d has %s now", v.Name(), drive, full)
			}
			return err
		})
	}
}

// noteISO records which image was just inserted into a drive.
func (cd *cdDrives) noteISO(drive int, c bundle.CDROM) {
	if c.Share != "" {
		iso, _ := cd.vm.manager.env.Shares.Known(c.Share)
		cd.all[drive].iso.Store(&iso)
	}
}

// isReplaced reports whether a drive's file has changed on the share since it was inserted.
func (cd *cdDrives) isReplaced(drive int) bool {
	full, had := cd.vm.Definition().CDROMs[drive].Share, cd.all[drive].iso.Load()
	if full == "" || had == nil {
		return false
	}
	now, known := cd.vm.manager.env.Shares.Known(full)
	return known && now != *had
}

// AwaitedMedium says which medium on a share a powered-on VM runs without, and why; empty if there is none.
func (v *VM) AwaitedMedium() string {
	for i, c := range v.Definition().CDROMs {
		if why := v.drives.all[i].lacking.Load(); why != nil && c.Share != "" && IsOn(v.machine().State()) {
			return fmt.Sprintf("has no medium in CD drive %d yet: %s", i, log.Printable(limits.Cut((*why).Error(), limits.ProblemText)))
		}
	}
	return ""
}
