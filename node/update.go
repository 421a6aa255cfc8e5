package node

import (
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/boot/driverpack"
	"ringo/internal/release"
	"ringo/storage/medium"
)

// ErrNoMedium says that the node has no slot for another image of Ringo.
var ErrNoMedium = errcode.Conflict.New("this node was not started from a disk with two images of Ringo", "")

// Slot returns the slot of the running image on its boot disk; "" if the node was booted in another way.
func (n *Node) Slot() string { return n.host.Slot }

// Level returns the release whose formats and features the node uses.
func (n *Node) Level() release.Level { return n.Config.Store().Level() }

// SetLevel is store.Store.SetLevel. It tells the watchers of VMs, since the level decides whether those have IDs.
func (n *Node) SetLevel(l release.Level) error {
	defer n.VMs.Notify()
	return n.Config.Store().SetLevel(l)
}

// FollowLevel is store.Store.FollowLevel, and tells the watchers as SetLevel does.
func (n *Node) FollowLevel(l release.Level) {
	n.Config.Store().FollowLevel(l)
	n.VMs.Notify()
}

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
	disks, err := n.bootDisks()
	if err != nil {
		return err
	}
	n.updating.Lock()
	defer n.updating.Unlock()
	usual, err := n.commonDefault(disks)
	if err != nil {
		return err
	}
	slot, ok := medium.Other(usual)
	if !ok {
		return fmt.Errorf("%s: its default slot is %q, and not a or b", disks, usual)
	}
	// No disk tries the image before all have it.
	err = disks.each(func(d bootDisk) error {
		err := d.Write(slot, image)
		if medium.Slots[slot] == n.host.Slot && !errors.Is(err, medium.ErrTooLarge) {
			n.slotOverwritten = true
		}
		if err != nil {
			return err
		}
		if err = d.WritePack(slot, pack); !errors.Is(err, medium.ErrNoPackSlot) {
			return err
		}
		if len(image) < len(file) {
			n.Log.Warnf("%s: %v; upload the pack as the volume in node.drivers", d.name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	n.updated = true
	if err := disks.each(func(d bootDisk) error { return d.Try(slot) }); err != nil {
		return err
	}
	n.Log.Infof("another image of Ringo is on %s, and is tried at the next start", disks)
	return nil
}
