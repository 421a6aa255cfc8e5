package hostdisk

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/node/errdefs"
	"ringo/storage/part"
)

// Prefixes of stable names. A name with none of them is an enumerated one, such as sda.
const (
	bySerial   = "serial-"
	byWWN      = "wwn-"
	byPartUUID = "partuuid-"
	// partSuffix and a number follow the stable name of a disk for one of its partitions.
	partSuffix = "-part"
)

// Location is a disk of the machine or a partition of one.
type Location struct {
	disk      *Disk
	partition int // 0: the whole disk
}

// String is the enumerated name.
func (l Location) String() string {
	if l.partition == 0 {
		return l.disk.Name
	}
	return partitionName(l.disk.Name, l.partition)
}

func (l Location) overlaps(o Location) bool {
	return l.disk.same(o.disk) && (l.partition == o.partition || l.partition == 0 || o.partition == 0)
}

// partitionName is how Linux names a partition.
func partitionName(disk string, number int) string {
	if last := disk[len(disk)-1]; last >= '0' && last <= '9' {
		disk += "p"
	}
	return disk + strconv.Itoa(number)
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// IsStable reports whether a name is not an enumerated one.
func IsStable(name string) bool {
	return hasPrefixFold(name, bySerial) || hasPrefixFold(name, byWWN) || hasPrefixFold(name, byPartUUID)
}

var (
	nvmeName    = lazyregexp.New(`^nvme\d+(n\d+)$`)
	notInAName  = lazyregexp.New(`[^A-Za-z0-9._-]+`)
	endsInDigit = lazyregexp.New(`[1-9]\d*$`)
)

// ids are the names that a disk has by its serial number and its WWN. Other disks may have
// the same. The namespaces of an NVMe controller share its serial number, so all but the
// first add their own number.
func (d *Disk) ids() (all []string) {
	info := d.Info()
	if serial := notInAName.ReplaceAllString(strings.TrimSpace(info.Serial), "_"); serial != "" {
		if m := nvmeName.FindStringSubmatch(d.Name); m != nil && m[1] != "n1" {
			serial += "-" + m[1]
		}
		all = append(all, bySerial+serial)
	}
	if strings.Trim(info.WWN, "0") != "" {
		all = append(all, byWWN+info.WWN)
	}
	return all
}

// uniqueIDs returns the IDs of a disk that no other disk has.
func uniqueIDs(disks []Disk, d *Disk) []string {
	return slices.DeleteFunc(d.ids(), func(id string) bool { return len(matchID(disks, id)) > 1 })
}

// partitionNumber returns which part of a disk a name means. ofPartition spells the names of
// the disk's partitions.
func partitionNumber(name, disk string, ofPartition func(string, int) string) (int, bool) {
	if name == disk {
		return 0, true
	}
	n, err := strconv.Atoi(endsInDigit.FindString(name))
	return n, err == nil && name == ofPartition(disk, n)
}

func stablePartitionName(disk string, number int) string {
	return disk + partSuffix + strconv.Itoa(number)
}

// matchEnumerated finds what has a name such as sda1.
func matchEnumerated(disks []Disk, name string) []Location {
	for i := range disks {
		if n, ok := partitionNumber(name, disks[i].Name, partitionName); ok {
			return []Location{{&disks[i], n}}
		}
	}
	return nil
}

// matchID finds all that has a name by serial number or WWN, in any letter case.
func matchID(disks []Disk, name string) (all []Location) {
	for i := range disks {
		for _, id := range disks[i].ids() {
			if n, ok := partitionNumber(strings.ToLower(name), strings.ToLower(id), stablePartitionName); ok && !isLaterPath(disks, i) {
				all = append(all, Location{&disks[i], n})
			}
		}
	}
	return all
}

func partUUID(p *part.Partition) string {
	if p.ID == (part.GUID{}) { // of an MBR
		return ""
	}
	return byPartUUID + strings.ToLower(p.ID.String())
}

// matchPartUUID finds the partitions with a GUID. The table on a disk that a VM has as a whole
// is the guest's, and does not count.
func (s *Disks) matchPartUUID(disks []Disk, name string) (all []Location) {
	for i := range disks {
		d := &disks[i]
		if isLaterPath(disks, i) || s.guestOwns(Location{d, 0}) {
			continue
		}
		if t, err := part.Read(d.Disk); err == nil {
			for _, p := range t.Partitions {
				if strings.EqualFold(partUUID(&p), name) {
					all = append(all, Location{d, p.Number})
				}
			}
		}
	}
	return all
}

// Find resolves a name of ringo.yaml. Whether a partition exists shows when it is opened.
func (s *Disks) Find(name string) (Location, error) {
	disks := s.List()
	var found []Location
	switch {
	case hasPrefixFold(name, byPartUUID):
		found = s.matchPartUUID(disks, name)
	case IsStable(name):
		found = matchID(disks, name)
	default:
		found = matchEnumerated(disks, name)
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Location{}, fmt.Errorf("%w: %s is ambiguous: %s and %s both have it; take another name from disk list", errdefs.ErrNoDevice, name, found[0], found[1])
	case len(disks) == 0:
		return Location{}, fmt.Errorf("%w: %s; no driver has found a disk in this machine", errdefs.ErrNoDevice, name)
	}
	var names []string
	for i := range disks {
		names = append(names, describe(disks, Location{&disks[i], 0}))
	}
	there := strings.Join(names, ", ") + " and their partitions"
	if was := s.remembered(name); was != "" {
		return Location{}, fmt.Errorf("%w: %s was the disk %s, which is missing or cannot be told from others; "+
			"to use another disk in its place, write that disk's name in ringo.yaml; there are %s", errdefs.ErrNoDevice, name, was, there)
	}
	return Location{}, fmt.Errorf("%w: %s; there are %s", errdefs.ErrNoDevice, name, there)
}

// stableNames are the names of a location by its disk's serial number and WWN.
func stableNames(disks []Disk, l Location) []string {
	names := uniqueIDs(disks, l.disk)
	if l.partition != 0 {
		for i := range names {
			names[i] = stablePartitionName(names[i], l.partition)
		}
	}
	return names
}

// describe names a location for a message, with a stable name if it has one.
func describe(disks []Disk, l Location) string {
	if names := stableNames(disks, l); len(names) > 0 {
		return fmt.Sprintf("%s (%s)", l, names[0])
	}
	return l.String()
}

// Describe is describe among the host's disks.
func (s *Disks) Describe(l Location) string { return describe(s.List(), l) }

// Whole returns the location of the whole disk on which l lies.
func (l Location) Whole() Location { return l.Partition(0) }

// Partition returns the location of a partition of the disk on which l lies.
func (l Location) Partition(number int) Location { return Location{l.disk, number} }

// Host is the disk that the location lies on.
func (l Location) Host() *Disk { return l.disk }
