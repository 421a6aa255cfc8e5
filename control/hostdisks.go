package control

import (
	"context"
	"time"

	"ringo/api/v1"
	"ringo/control/volume"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
)

// scanPatience is how long the list of disks waits for a SAN's slow portal.
const scanPatience = 2 * time.Second

// Disks lists the host's disks with their partitions, and the LUNs of its SANs.
func (h *Host) Disks(ctx context.Context) []v1.Disk {
	ctx, cancel := context.WithTimeout(ctx, scanPatience)
	defer cancel()
	unused := h.node.UnusedLUNs(ctx)
	return describeDisks(append(h.node.Devices(), unused...))
}

// SANs logs in at each portal, and says what it shows this node.
func (h *Host) SANs(ctx context.Context) (all []v1.SANStatus) {
	for _, s := range h.node.SAN.Scan(ctx) {
		all = append(all, v1.SANStatus{Name: s.Name, Portals: volume.DescribePaths(s.Portals), LUNs: describeDisks(s.LUNs)})
	}
	return all
}

func describeDisks(devices []hostdisk.Device) (all []v1.Disk) {
	for _, d := range devices {
		all = append(all, v1.Disk{
			Name: d.Name, Stable: d.Stable, Size: d.Info.Size, Driver: d.Driver, ReadOnly: d.Info.ReadOnly, User: d.User,
			Model: log.Printable(d.Info.Model), Serial: log.Printable(d.Info.Serial), Label: log.Printable(d.Label), Paths: volume.DescribePaths(d.Paths),
		})
	}
	return all
}
