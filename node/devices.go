package node

import (
	"cmp"
	"context"
	"fmt"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/inventory"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
)

// Devices lists the host's disks with their partitions, and the LUNs that are in use.
func (n *Node) Devices() []hostdisk.Device {
	return n.withUsers(append(n.Disks.Devices(), n.SAN.Devices()...))
}

// DiskReadings returns the latest SMART data and latencies of the host's disks.
func (n *Node) DiskReadings() []hostdisk.Reading { return n.smart.Readings() }

// UnusedLUNs asks the SANs for the LUNs that Devices lacks, until ctx ends.
func (n *Node) UnusedLUNs(ctx context.Context) []hostdisk.Device {
	return n.withUsers(n.SAN.Unused(ctx))
}

// withUsers names the VMs that have these devices in their definitions.
func (n *Node) withUsers(all []hostdisk.Device) []hostdisk.Device {
	assigned := map[string]string{}
	for _, v := range n.VMs.List() {
		for _, d := range v.Latest().DisksAndMedia() {
			if d.SAN != "" {
				assigned[d.SAN] = hostdisk.VMUser(v.Name())
			} else if d.Device == "" {
				continue
			} else if at, err := n.Disks.Find(d.Device); err == nil {
				assigned[at.String()] = hostdisk.VMUser(v.Name())
			}
		}
	}
	for i := range all {
		all[i].User = cmp.Or(all[i].User, assigned[all[i].Name]) // also while the VM is off
	}
	return all
}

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
			if k.Device != "" {
				names.OfVMs = append(names.OfVMs, k.Device)
			}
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

// OpenToErase opens a disk that WipeDisk would not refuse, and that is not node.swap. The node must have a bundle.
func (n *Node) OpenToErase(name, user string) (*block.Handle, error) {
	tx := n.Config.Lock()
	defer tx.Unlock()
	b := tx.Bundle()
	at, err := n.Disks.Find(name)
	if err == nil {
		err = n.Disks.CheckUnused(name, b.Pools, n.VMs.DiskUsers(tx))
	}
	if err != nil {
		return nil, err
	}
	if swap := b.Node.Swap; swap != nil && n.Disks.Overlaps(at, swap.Device) { // it is opened for the first dynamic VM
		return nil, fmt.Errorf("%w: node.swap has %s in ringo.yaml", errdefs.ErrInUse, name)
	}
	return n.Disks.OpenToErase(at, user, n.Pools.ClusterHas)
}
