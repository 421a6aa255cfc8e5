package node

import (
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/boot/driverpack"
	"ringo/internal/release"
	"ringo/storage/medium"
)

// ErrNoMedium says that another image of Ringo has no place to be put to.
var ErrNoMedium = errcode.Conflict.New("this node was not started from a disk with two images of Ringo", "")

// Slot is where the image that runs lies on a disk with two; empty if it came another way.
func (n *Node) Slot() string { return n.host.Slot }

// Level is the release whose formats and features the node uses.
func (n *Node) Level() release.Level { return n.Config.Store().Level() }

// CanGoBack reports whether the node's upgrade is known not to be final.
func (n *Node) CanGoBack() bool { return n.Level() < release.Newest && n.Config.Store().KnowsLevel() }

// BootedByBIOS reports whether the machine was booted without UEFI.
func (n *Node) BootedByBIOS() bool { return n.host.BIOS }

// Update writes another image of Ringo to the boot disk, for the next boot only. If it runs well, Prove
// makes it the default. The default slot is never written, so a running image that is still on trial
// is the one that gets replaced.
//
// A driver pack may be appended to the image. If none is, a node with driver VMs keeps its pack. Others
// get none, since the image may be of a release that would refuse a bundle with a pack behind it.
func (n *Node) Update(file []byte) error {
	image, pack := driverpack.Split(file)
	if err := medium.Check(image); err != nil {
		return err
	}
	if pack != nil {
		if err := driverpack.Verify(pack); err != nil {
			return fmt.Errorf("%w: %w", medium.ErrDamaged, err)
		}
		if next, err := driverpack.Parse(pack); err == nil { // only the new image reads a later version
			if err := n.DriverVMs.CheckPack(next); err != nil {
				return err
			}
		}
	} else if len(n.DriverVMs.VMs()) > 0 {
		pack = n.host.DriverPack
	}
	m, disk, err := n.medium()
	if err != nil {
		return err
	}
	n.updating.Lock()
	defer n.updating.Unlock()
	usual, err := m.Default()
	if err != nil {
		return fmt.Errorf("%s: %w", disk, err)
	}
	slot, ok := medium.Other(usual)
	if !ok {
		return fmt.Errorf("%s: its default slot is %q, and not a or b", disk, usual)
	}
	err = m.Write(slot, image)
	if medium.Slots[slot] == n.host.Slot && !errors.Is(err, medium.ErrTooLarge) {
		n.slotOverwritten = true
	}
	if err != nil {
		return fmt.Errorf("%s: %w", disk, err)
	}
	switch err := m.WritePack(slot, pack); {
	case !errors.Is(err, medium.ErrNoPackSlot) && err != nil:
		return fmt.Errorf("%s: %w", disk, err)
	case err != nil && len(image) < len(file):
		n.Log.Warnf("%s: %v; upload the pack as the volume in node.drivers", disk, err)
	}
	if err := m.Try(slot); err != nil {
		return fmt.Errorf("%s: %w", disk, err)
	}
	n.Log.Infof("another image of Ringo is on %s, and is tried at the next start", disk)
	return nil
}

// medium finds the disk that the node was started from: one with two slots and the bundle of this
// boot. Of several, a USB disk counts last.
func (n *Node) medium() (found *medium.Medium, disk string, err error) {
	if _, ok := medium.Other(n.host.Slot); !ok {
		return nil, "", fmt.Errorf("%w; replace the image where it comes from, and restart the node", ErrNoMedium)
	}
	guests := map[string]bool{} // what is on their disks is theirs, whatever it looks like
	for _, v := range n.VMs.List() {
		for _, d := range v.Definition().DisksAndMedia() {
			if name := d.Device; name != "" {
				if l, err := n.Disks.Find(name); err == nil {
					guests[l.String()] = true
				}
			}
		}
	}
	for _, usb := range []bool{false, true} {
		for _, d := range n.Disks.List() {
			if (d.Driver == "usb-storage") != usb || guests[d.Name] {
				continue
			}
			m, err := medium.Open(d.Disk)
			if err != nil || !n.mayHaveBooted(m) {
				continue
			}
			if found != nil {
				return nil, "", errcode.Conflict.Errorf("%s and %s are both disks to start Ringo from, and it is not known which one was; take one out", disk, d.Name)
			}
			found, disk = m, d.Name
		}
		if found != nil {
			return found, disk, nil
		}
	}
	return nil, "", fmt.Errorf("%w, or has no driver for that disk; see ringoctl disk list", ErrNoMedium)
}

// mayHaveBooted reports false for the disk of another installation, and for one that cannot be read.
func (n *Node) mayHaveBooted(m *medium.Medium) bool {
	if n.host.BootBundle == nil {
		return true
	}
	other, err := m.HasOtherBundle(n.host.BootBundle)
	return err == nil && !other
}
