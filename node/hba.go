package node

import (
	"ringo/api/bundle"
	"ringo/drivers/scsi/ringdisk"
	"ringo/storage/block"
)

// claimLUNs gives the SANs that have WWPNs their LUNs, which were local disks so far. One that the node uses
// as a local disk stays that, as when it boots from the array.
func (n *Node) claimLUNs(b *bundle.Bundle) {
	inUse := func(d *ringdisk.Disk) bool {
		return n.Disks.InUse(d, b.Pools, append(namedDisks(b), n.Config.Store().Device()))
	}
	for _, s := range b.SANs {
		if len(s.WWPNs) > 0 {
			n.SAN.HBAs.Fabric.Claim(s.WWPNs, inUse)
		}
	}
	n.Disks.Remove(func(disk block.Disk) bool {
		d, ok := disk.(*ringdisk.Disk)
		return ok && d.Claimed()
	})
}

// WWPNs returns the WWPNs and SAS addresses of the node's own ports.
func (n *Node) WWPNs() []string { return bundle.FormatWWPNs(n.SAN.HBAs.Fabric.Ports()) }
