package vm

import (
	"errors"
	"fmt"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/storage/block"
)

// backupPatience is how long a request may wait for the backup of a live restore before the VM counts as waiting.
const backupPatience = 5 * time.Second

// openDisk opens a disk of a definition. A volume of a live restore gets the layer that fetches its missing data.
func (s *Backends) openDisk(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk, arriving bool) (*block.Handle, error) {
	pools := s.env.Storage.Pools()
	err := pools.CheckWhole(d.Volume)
	switch {
	case err == nil:
		return s.openWhole(b, v, d, arriving)
	case !errors.Is(err, storage.ErrRestoring):
		return nil, err
	case arriving || d.ReadOnly || d.Format == bundle.FormatQcow2 || !s.vm.keeper().staysHere():
		return nil, fmt.Errorf("%w; until the end it can only be a writable raw disk of a VM without HA", err)
	}
	return pools.Restores.OpenForVM(d.Volume, func(volume string) (block.Disk, error) {
		h, err := s.openAsItIs(b, v, &bundle.Disk{Volume: volume, Format: bundle.FormatRaw}, false)
		if err != nil {
			return nil, err
		}
		return h, nil
	})
}

// openWhole opens a disk without the layer. It checks again, since the first check accepts a volume whose pool is not
// there yet, and a VM may start just when that pool comes.
func (s *Backends) openWhole(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk, arriving bool) (*block.Handle, error) {
	h, err := s.openAsItIs(b, v, d, arriving)
	if err != nil {
		return nil, err
	}
	if err := s.env.Storage.Pools().CheckWhole(d.Volume); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return h, nil
}

// CheckWhole fails while a live restore fills one of the VM's volumes. No job may begin then: each would copy that
// volume, or hand it to another node.
func (v *VM) CheckWhole() error {
	for _, d := range []*bundle.VM{v.Definition(), v.Latest()} {
		if err := v.manager.env.Storage.Pools().CheckWhole(d.Volumes()...); err != nil {
			return fmt.Errorf("VM %s: %w", v.Name(), err)
		}
	}
	return nil
}

// Restores describes those disks of the VM that a live restore fills, by volume. It waits for no disk.
func (v *VM) Restores() (all map[string]storage.RestoreStatus) {
	d := v.Definition()
	if !IsOn(v.machine().State()) {
		d = v.Latest()
	}
	for i := range d.Disks {
		volume := d.Disks[i].Volume
		if status, known := v.manager.env.Storage.Pools().Restores.Status(volume); known {
			if all == nil {
				all = map[string]storage.RestoreStatus{}
			}
			all[volume] = status
		}
	}
	return all
}

// NotifyRestores fires the watches for a change of what Restores returns.
func (v *VM) NotifyRestores() { v.notify() }

// awaitedBackup says which disk waits for the target of its live restore; empty if none does.
func (s *Backends) awaitedBackup() string {
	for _, d := range s.vm.Definition().Disks {
		status, known := s.env.Storage.Pools().Restores.Status(d.Volume)
		if !known || status.WaitingSince.IsZero() || time.Since(status.WaitingSince) < backupPatience {
			continue
		}
		why := fmt.Sprintf("waits for its disk %s: the backup target %s has not delivered the data", d.Volume, status.Target)
		if status.Outage != nil {
			why += ": " + advice.Text(status.Outage)
		}
		return why
	}
	return ""
}
