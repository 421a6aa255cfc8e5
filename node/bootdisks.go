package node

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/store"
	"ringo/storage/medium"
)

// mirrorReview is how often the disks of a mirrored node.state are checked.
const mirrorReview = 15 * time.Second

// bootDisk is a disk with two images of Ringo.
type bootDisk struct {
	*medium.Medium
	name string
}

// onceOnly returns the slot that the disk's next boot tries; "" if that takes the default, or is not known.
func (d bootDisk) onceOnly() string {
	usual, err := d.Default()
	if err != nil {
		return ""
	}
	next, err := d.Next()
	if err != nil || next == usual {
		return ""
	}
	return next
}

// bootDisks lists the disks that a node boots from: one, or two for a mirrored installation.
type bootDisks []bootDisk

func (all bootDisks) String() string {
	var names []string
	for _, d := range all {
		names = append(names, d.name)
	}
	return strings.Join(names, " and ")
}

// each calls f for each disk, and stops at the first error.
func (all bootDisks) each(f func(bootDisk) error) error {
	for _, d := range all {
		if err := f(d); err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	return nil
}

// withDefault returns the disks that have a slot as their default.
func (all bootDisks) withDefault(slot string) (some bootDisks, err error) {
	err = all.each(func(d bootDisk) error {
		usual, err := d.Default()
		if usual == slot {
			some = append(some, d)
		}
		return err
	})
	return some, err
}

// agreeOn reports whether all disks have the same image in a slot.
func (all bootDisks) agreeOn(slot string) (bool, error) {
	if len(all) == 1 {
		return true, nil
	}
	sums := map[[sha256.Size]byte]bool{}
	err := all.each(func(d bootDisk) error {
		sum, err := d.Digest(slices.Index(medium.Slots[:], slot))
		sums[sum] = true
		return err
	})
	return len(sums) == 1, err
}

// isMirrored reports whether the node may have two boot disks. Each sealed node may, also while its settings are locked.
func (n *Node) isMirrored() bool {
	return n.host.Boot.Sealed != nil || store.IsMirrorName(n.Config.Node().State)
}

// bootDisks finds the disks that the node may have been started from: with two slots and the bundle of this
// boot. USB disks count only if there is no other.
func (n *Node) bootDisks() (found bootDisks, err error) {
	if _, ok := medium.Other(n.host.Slot); !ok {
		return nil, fmt.Errorf("%w; replace the image where it comes from, and restart the node", ErrNoMedium)
	}
	all := n.Disks.BootDisks()
	for _, usb := range []bool{false, true} {
		for _, d := range all {
			if (d.Disk.Driver == "usb-storage") == usb {
				found = append(found, bootDisk{d.Medium, d.Disk.Name})
			}
		}
		switch {
		case n.isMirrored(): // its bundle is on no other node's disks
		case len(found) > 1:
			return nil, errcode.Conflict.Errorf("%s are both disks to start Ringo from, and it is not known which one was; take one out", found[:2])
		case len(found) == 1:
			return found, nil
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	return nil, errcode.WithRemedy(fmt.Errorf("%w, or has no driver for that disk", ErrNoMedium), remedy.ListDisks)
}

// commonDefault returns the default slot of all disks. A disk that has missed an update first gets the running image as
// its default. The caller holds updating.
func (n *Node) commonDefault(all bootDisks) (string, error) {
	usual, err := all[0].Default()
	if err != nil {
		return "", fmt.Errorf("%s: %w", all[0].name, err)
	}
	if same, err := all.withDefault(usual); err != nil || len(same) == len(all) {
		return usual, err
	}
	running, err := all.withDefault(n.host.Slot)
	if err != nil || len(running) == 0 {
		return "", errcode.Conflict.Errorf("the default slots of %s differ, and none is the running one", all)
	}
	slot := slices.Index(medium.Slots[:], n.host.Slot)
	return n.host.Slot, all.each(func(d bootDisk) error {
		if slices.Contains(running, d) {
			return nil
		}
		if err := d.CopySlot(slot, running[0].Medium, slot); err != nil {
			return err
		}
		return d.Keep(slot)
	})
}

// compareBootDisks notes whether the disks would start different images. The caller holds updating.
func (n *Node) compareBootDisks(all bootDisks) {
	usual, _ := all[0].Default()
	same, err := all.withDefault(usual)
	agree := err == nil && len(same) == len(all) && slices.Contains(medium.Slots[:], usual)
	if agree {
		agree, _ = all.agreeOn(usual)
	}
	if agree || len(all) == 1 {
		n.unequalBootDisks.Store(nil)
	} else {
		n.unequalBootDisks.Store(new(all.String()))
	}
}

// WithoutUpdates runs f while no image is written, and then repairs the key slots of the boot disks, and compares the disks.
func (n *Node) WithoutUpdates(f func() error) error {
	n.updating.Lock()
	defer n.updating.Unlock()
	err := f()
	if all, none := n.bootDisks(); none == nil {
		n.repairKeySlots(all)
		n.compareBootDisks(all)
	}
	return err
}

// watchMirror notices when a disk of a mirrored node.state goes or returns.
func (n *Node) watchMirror() {
	for m := n.Config.Store().Mirror(); m != nil && wait.Sleep(n.life, mirrorReview); {
		before := len(m.Partitions())
		m.Review()
		if len(m.Partitions()) != before {
			_ = n.WithoutUpdates(func() error { return nil }) // it only compares
		}
	}
}

// bootDiskProblems reports a node on two disks that would not survive the loss of either.
func (n *Node) bootDiskProblems() []health.Problem {
	m := n.Config.Store().Mirror()
	if m == nil || m.IsSingle() {
		return nil
	}
	switch have, unequal := m.Partitions(), n.unequalBootDisks.Load(); {
	case len(have) == 1 && m.Diverged() != "":
		return []health.Problem{health.Criticalf(health.BootDisk, "",
			"the settings on %s and %s differ, since each was used while the other was missing; the node uses the first", have[0], m.Diverged()).Suggest(remedy.RewriteBootDisk)}
	case len(have) == 1:
		return []health.Problem{health.Criticalf(health.BootDisk, "",
			"only %s is left of the two boot disks", n.Disks.Describe(have[0].Whole())).Suggest(remedy.ReplaceBootDisk)}
	case unequal != nil:
		return []health.Problem{health.Warningf(health.BootDisk, "", "the boot disks %s start different images; repeat the last update", *unequal)}
	}
	return nil
}

// HasSingleBootDisk reports whether the node was installed on one disk, and can get a second.
func (n *Node) HasSingleBootDisk() bool {
	m := n.Config.Store().Mirror()
	return m != nil && m.IsSingle()
}
