package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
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
// A driver pack may be appended to the image. If none is, the node keeps its pack, which also reads the files in
// backups. An earlier release may refuse a bundle with a pack behind it, so its image gets one only for driver VMs.
//
// The image gets the node's boot options. The caller has checked its signature.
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
	} else if len(n.DriverVMs.VMs()) > 0 || !medium.IsEarlierImage(image) {
		pack = n.host.DriverPack
	}
	n.updating.Lock()
	defer n.updating.Unlock()
	options := n.wantedOptions
	if medium.IsEarlierImage(image) {
		if err := n.checkEarlierImage(options); err != nil {
			return err
		}
	}
	fits := func(disks bootDisks, slot int) error {
		return disks.each(func(d bootDisk) error { return d.CheckRoom(slot, image) })
	}
	return n.tryImage(options, fits, func(d bootDisk, slot int) error {
		if err := d.Write(slot, image); err != nil {
			return err
		}
		err := d.WritePack(slot, pack)
		if !errors.Is(err, medium.ErrNoPackSlot) {
			return err
		}
		if len(image) < len(file) {
			n.Log.Warnf("%s: %v; upload the pack as the volume in node.drivers", d.name, err)
		}
		return nil
	})
}

// checkEarlierImage refuses an image of a release that cannot do what this node relies on.
func (n *Node) checkEarlierImage(options string) error {
	switch {
	case n.Config.Store().Disk() != nil && n.Level() >= release.Level05:
		return fmt.Errorf("%w, which cannot go on with this node's data: its level is %v", medium.ErrEarlierImage, n.Level())
	case n.host.Boot.Sealed != nil:
		return fmt.Errorf("%w, which cannot unseal this node's boot disk", medium.ErrEarlierImage)
	case options != "":
		return errcode.WithRemedy(fmt.Errorf("%w, which would ignore the boot options %s", medium.ErrEarlierImage, options), remedy.ClearBootOptions)
	}
	return nil
}

// tryImage fills the slot that is not the default on each boot disk, gives it boot options, and selects it for the next
// boot. No slot is written unless check passes. The caller holds updating.
func (n *Node) tryImage(options string, check func(disks bootDisks, slot int) error, fill func(d bootDisk, slot int) error) error {
	disks, err := n.bootDisks()
	if err != nil {
		return err
	}
	n.identifyImage(disks)
	usual, err := n.commonDefault(disks)
	if err != nil {
		return err
	}
	slot, ok := medium.Other(usual)
	if !ok {
		return fmt.Errorf("%s: its default slot is %q, and not a or b", disks, usual)
	}
	if err := check(disks, slot); err != nil {
		return err
	}
	// An earlier request may have selected the slot, which must not be booted while it is half written.
	if err := disks.each(func(d bootDisk) error { return d.EndTrial() }); err != nil {
		return err
	}
	n.nextImage.Store(nil)
	if slot == n.runningSlot() {
		n.slotOverwritten.Store(true)
	} else {
		n.lastOverwritten.Store(true)
	}
	// No disk tries the image before all have it.
	err = disks.each(func(d bootDisk) error {
		if err := fill(d, slot); err != nil {
			return err
		}
		return d.SetOptions(slot, options)
	})
	if err != nil {
		return err
	}
	next, err := disks[0].Contents(slot)
	if err != nil {
		return fmt.Errorf("%s: %w", disks[0].name, err)
	}
	n.updated = true
	if err := disks.each(func(d bootDisk) error { return d.Try(slot) }); err != nil {
		return err
	}
	n.nextImage.Store(&next)
	n.wantedOptions = options
	n.Log.Infof("another image of Ringo is on %s, and is tried at the next start: %s", disks, describeImage(next))
	return nil
}

// WithdrawUpdate keeps the next boot from trying another image than the running one. It returns that image's digest, or
// "" if none has waited.
func (n *Node) WithdrawUpdate() (digest string, err error) {
	n.updating.Lock()
	defer n.updating.Unlock()
	next := n.NextImage()
	if next == nil || next.Digest == n.RunningImage().Digest {
		return "", nil
	}
	disks, err := n.bootDisks()
	if err == nil {
		err = disks.each(func(d bootDisk) error { return d.EndTrial() })
	}
	if err != nil {
		return "", fmt.Errorf("the image %s still waits for the next boot: %w", next.Digest, err)
	}
	n.nextImage.Store(nil)
	n.Log.Warnf("the image %s is no longer tried at the next start", next.Digest)
	return next.Digest, nil
}

func (n *Node) runningSlot() int { return slices.Index(medium.Slots[:], n.host.Slot) }

// RunningImage describes the image that runs. Its digest is empty unless the image has been read from a boot slot.
func (n *Node) RunningImage() medium.Contents {
	c := medium.Contents{Options: n.host.BootOptions}
	if read := n.runningImage.Load(); read != nil {
		c.Digest = read.Digest
	}
	return c
}

// NextImage describes the image that the next boot tries; nil if it takes the default.
func (n *Node) NextImage() *medium.Contents { return n.nextImage.Load() }

// EarlierImageWaits reports whether the next boot tries an image of release 0.4 or earlier.
func (n *Node) EarlierImageWaits() bool {
	next := n.NextImage()
	return next != nil && next.Earlier
}

// MayBootEarlierRelease reports whether the next boot may take an earlier release. The upgrade must not become final then.
func (n *Node) MayBootEarlierRelease() bool { return n.ImageOnTrial() || n.EarlierImageWaits() }

func describeImage(c medium.Contents) string {
	text := cmp.Or(c.Digest, "of unknown digest")
	if c.Options != "" {
		text += " with the boot options " + c.Options
	}
	return text
}
