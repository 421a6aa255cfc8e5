package snapshot

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/node/storage"
)

// A template is a VM with the key template. A linked clone in a plain pool shares extents with the template, and does
// not depend on it. A linked clone in a local or cluster pool reads from the template's volume, so the first such
// clone seals that volume.

// seal seals the cluster volumes of a template that get linked clones.
func (c *Clone) seal() error {
	c.clones.sealing.Lock()
	defer c.clones.sealing.Unlock()
	for _, x := range c.volumes {
		p := c.env.Pools.SlabPool(x.from)
		if x.kind != storage.Linked || p == nil || c.env.Pools.IsSealed(x.from) {
			continue
		}
		// A sealed volume gets no new base of a backup, and cannot lose the last one while it has readers.
		err := c.deleteBases()
		_, name, _ := strings.Cut(x.from, "/")
		if err == nil {
			err = p.Seal(name)
		}
		if err != nil && !c.env.Pools.IsSealed(x.from) { // another node may have sealed it meanwhile
			return fmt.Errorf("template %s: %w", c.original, err)
		}
	}
	return nil
}

// deleteBases deletes the snapshots that backups have left of a template.
func (c *Clone) deleteBases() error {
	if c.remote != nil {
		return c.deleteRemoteBases()
	}
	all, err := c.snapshots.List(c.original)
	for i := 0; i < len(all) && err == nil; i++ {
		if all[i].Backup {
			err = c.snapshots.Delete(c.original, all[i].Name)
		}
	}
	return err
}

// CheckTemplate returns why a VM with this definition cannot become a template, or nil.
func (cl *Clones) CheckTemplate(d *bundle.VM) error {
	if err := cl.env.Pools.CheckWhole(d.Volumes()...); err != nil {
		return err
	}
	if i := slices.IndexFunc(d.Disks, func(k bundle.Disk) bool { return k.SAN+k.Device != "" }); i >= 0 {
		return errcode.Conflict.New(fmt.Sprintf("disk %d of VM %s is %s, which cannot be cloned", i, d.Name, d.Disks[i].Source()), "move the disk to a volume, or remove it")
	}
	if len(d.USB) > 0 {
		return errcode.Conflict.New("VM "+d.Name+" has the USB device "+d.USB[0].String()+", which cannot be cloned", "remove it")
	}
	if len(d.PCI) > 0 {
		return errcode.Conflict.New("VM "+d.Name+" has the PCI device "+d.PCI[0].Device+", which cannot be cloned", "remove it")
	}
	all, err := cl.snapshots.List(d.Name)
	var names []string
	for i, shown := range cl.snapshots.allShown(d.Name, all) {
		if !all[i].Backup {
			names = append(names, shown)
		}
	}
	if len(names) > 0 {
		return errcode.Conflict.New("a template has no snapshots, and VM "+d.Name+" has: "+strings.Join(names, ", "), "delete them, or convert a clone of the VM")
	}
	return err
}

// Unseal makes the disks of a template writable, unless linked clones need one of them.
func (cl *Clones) Unseal(d *bundle.VM) error {
	disks := slices.DeleteFunc(slices.Clone(d.Disks), func(k bundle.Disk) bool { return k.ReadOnly })
	for _, k := range disks {
		if clones := cl.env.Pools.LinkedClones(k.Volume); len(clones) > 0 {
			return errcode.Conflict.New("the linked clones "+strings.Join(clones, ", ")+" need the disk "+k.Volume+" of the template "+d.Name,
				"delete or move these disks, or make a full clone of the template and change that")
		}
	}
	for _, k := range disks {
		if err := cl.env.Pools.Unseal(k.Volume); err != nil {
			return err
		}
	}
	return nil
}
