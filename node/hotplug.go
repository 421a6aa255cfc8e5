package node

import (
	"cmp"

	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// PlugDisk adds a disk that the machine has got while it runs, and returns its name. Local pools, cluster pools and a
// mirrored node.state look for their missing disks by themselves.
func (n *Node) PlugDisk(d hostdisk.Disk) string {
	name, i := n.Disks.Add(d), d.Info()
	n.Log.Infof("disk %s: plugged in%s: %q, serial number %q, %d MiB, driver %s", name, hostdisk.AtSlot(d.Slot), i.Model, i.Serial, i.Size>>20, d.Driver)
	n.VMs.Notify()
	return name
}

// UnplugDisk removes a disk that the machine has lost, also if it is in use. announced says that an operator has asked
// for that.
func (n *Node) UnplugDisk(disk block.Disk, why string, announced bool) {
	gone, listed := n.Disks.Unplug(disk, why, announced)
	if !listed {
		return
	}
	logf := n.Log.Warnf
	if announced && gone.User == "" {
		logf = n.Log.Infof
	}
	logf("disk %s: removed%s, since %s; serial number %q, used by %s", gone.Name, hostdisk.AtSlot(gone.Slot), why, gone.Serial, cmp.Or(gone.User, "nobody"))
	n.VMs.Notify()
}

// LocateDisk switches the light at a disk's slot on or off.
func (n *Node) LocateDisk(name string, on bool) error { return n.Disks.Locate(name, on) }
