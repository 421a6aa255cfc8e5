package vm

import (
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/config/settings"
)

// ErrNoDrive means that a VM has no CD drive with the given number.
var ErrNoDrive = errcode.NotFound.New("no such CD drive", "add a drive to cdroms in its definition, such as {}, and restart it")

// ChangeMedium stores the medium of a CD drive in a VM's definition, local or HA. A powered-on VM
// gets it immediately, even if its guest has locked the tray. The zero value empties the drive.
func (e *Editor) ChangeMedium(name string, drive int, c bundle.CDROM) error {
	v, err := e.VMs.Find(name)
	cluster := e.VMs.ha.member()
	if x, ok := e.VMs.ha.Lookup(name); err != nil && ok && cluster != nil {
		return cluster.Amend(x.Key, func(text []byte) ([]byte, error) { return withMedium(text, drive, c) })
	}
	if err != nil {
		return err
	}
	if err := errors.Join(checkDrive(v, drive), errBusy(v, v.state().job)); err != nil {
		return err
	}
	// Open it first, to refuse a missing medium without waiting under a lock.
	medium, err := e.VMs.OpenMedium(name, c)
	if err != nil {
		return fmt.Errorf("VM %s: CD drive %d: %w", name, drive, err)
	}
	if medium != nil {
		defer medium.Close()
	}
	v.drives.all[drive].ejected.Store(nil)
	if err := e.storeMedium(v, drive, c, func() bool { return true }); err != nil {
		return err
	}
	// A definition that had this medium already has not changed, and the drive may still lack it.
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	return v.operate(func() error {
		err := v.drives.applyMedia()[drive]
		if err == nil {
			err = v.drives.reload(drive)
		}
		if err != nil {
			return fmt.Errorf("VM %s: CD drive %d gets the medium at the next start: %w", name, drive, err)
		}
		return nil
	})
}

func checkDrive(v *VM, drive int) error {
	n := len(v.Latest().CDROMs)
	if IsOn(v.machine().State()) {
		n = min(n, len(v.Definition().CDROMs))
	}
	if drive < 0 || drive >= n {
		return fmt.Errorf("VM %s: %w: %d; it has %d, numbered from 0", v.Name(), ErrNoDrive, drive, n)
	}
	return nil
}

// StoreEject empties a CD drive in the definition if the guest has ejected its medium.
func (e *Editor) StoreEject(v *VM, drive int) error {
	if err := errBusy(v, v.state().job); err != nil {
		return err
	}
	return e.storeMedium(v, drive, bundle.CDROM{}, func() bool { return v.drives.ejectDue(drive) })
}

// storeMedium changes the definition, if the change still applies once the definition has been read.
func (e *Editor) storeMedium(v *VM, drive int, c bundle.CDROM, wanted func() bool) error {
	change := func(text []byte) ([]byte, error) {
		if !wanted() {
			return text, nil
		}
		return withMedium(text, drive, c)
	}
	k := v.keeper()
	if err := k.amend(e, false, change); err != nil {
		return err
	}
	k.awaitAmended(func() bool {
		all := v.Latest().CDROMs
		return drive >= len(all) || all[drive] == c || !wanted()
	})
	return nil
}

// withMedium returns a definition in which a CD drive has another medium.
func withMedium(definition []byte, drive int, c bundle.CDROM) ([]byte, error) {
	text, ok, err := settings.ReplaceEntry(definition, "cdroms", drive, [][2]string{
		{"image", c.Image}, {"device", c.Device}, {"volume", c.Volume}, {"san", c.SAN}, {"share", c.Share},
	})
	if err == nil && !ok {
		err = fmt.Errorf("%w: %d", ErrNoDrive, drive)
	}
	return text, err
}
