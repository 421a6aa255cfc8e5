package node

import (
	"ringo/api/bundle"
	"ringo/node/inventory"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
)

// Devices lists the host's disks with their partitions, and the LUNs that are in use.
func (n *Node) Devices() []hostdisk.Device { return append(n.Disks.Devices(), n.SAN.Devices()...) }

// WipeDisk destroys the pools and settings on a disk or partition that neither the node nor a VM
// uses. The partition table and the other partitions stay.
func (n *Node) WipeDisk(name string) error {
	tx := n.Config.Lock()
	defer tx.Unlock()
	var pools []bundle.Pool
	if b := tx.Bundle(); b != nil {
		pools = b.Pools
	}
	wiped, err := n.Disks.Wipe(name, pools, n.VMs.DiskUsers(tx), n.Pools.ClusterHas)
	if err == nil {
		n.Log.Warnf("disk %s: wiped", wiped)
	}
	return err
}

// trackDevices records which disks and NICs the enumerated names of ringo.yaml mean, and forgets
// what it no longer names.
func (n *Node) trackDevices(tx store.Tx) {
	b := tx.Bundle()
	names := hostdisk.Names{State: n.Config.Store().Device(), Pools: b.Pools, Complete: tx.Complete()}
	if s := b.Node.Swap; s != nil {
		names.Swap = s.Device
	}
	add := func(d *bundle.VM) {
		for _, k := range d.DisksAndMedia() {
			names.OfVMs = append(names.OfVMs, k.Device)
		}
	}
	for i := range b.VMs {
		add(&b.VMs[i])
	}
	for _, v := range n.VMs.Local() { // one that is on still has its last definition
		add(v.Definition())
	}
	n.inventory.Update(func(v *inventory.Inventory) {
		v.NICs = n.Networks.Track(v.NICs, b.Networks)
		n.Disks.Track(v, names)
	})
}
