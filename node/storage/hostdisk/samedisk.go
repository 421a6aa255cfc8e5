package hostdisk

import (
	"slices"
	"strings"
)

// OnSameDisk reports whether two names refer to the same disk, or to partitions of the same disk.
func (s *Disks) OnSameDisk(a, b string) bool {
	x, errA := s.Find(a)
	y, errB := s.Find(b)
	return errA == nil && errB == nil && x.disk.same(y.disk)
}

// same reports whether two entries are the same disk, perhaps seen through two controllers. USB bridges invent WWNs and
// serial numbers, so these prove nothing for a USB disk.
func (d *Disk) same(o *Disk) bool {
	if d.Name == o.Name {
		return true
	}
	if d.PCI == o.PCI || strings.HasPrefix(d.Driver, "usb") || strings.HasPrefix(o.Driver, "usb") {
		return false
	}
	a, b := d.Info(), o.Info()
	return strings.Trim(a.WWN, "0") != "" && a.WWN == b.WWN && a.Serial == b.Serial && a.Model == b.Model && a.Size == b.Size
}

// isLaterPath reports whether disks[i] is a second path to a disk that is earlier in the list. The disk's stable names
// refer to the earlier entry.
func isLaterPath(disks []Disk, i int) bool {
	return slices.ContainsFunc(disks[:i], func(d Disk) bool { return d.same(&disks[i]) })
}
