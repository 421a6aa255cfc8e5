package hostdisk

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/inventory"
	"ringo/node/log"
)

// traits are what is known of a disk that has no stable name.
func (d *Disk) traits() string {
	i := d.Info()
	return log.Printable(strings.Join(strings.Fields(fmt.Sprintf("%s %s %s of %d bytes", d.Driver, i.Model, i.Serial, i.Size)), " "))
}

// having gives the indexes of the disks that have the ID of a record.
func having(disks []Disk, id string) (all []int) {
	for i := range disks {
		if disks[i].traits() == id || slices.Contains(disks[i].ids(), id) {
			all = append(all, i)
		}
	}
	return all
}

func recordOf(disks []Disk, d *Disk) inventory.Name {
	id := append(uniqueIDs(disks, d), d.traits())[0]
	all := having(disks, id)
	return inventory.Name{Name: d.Name, ID: id, Index: slices.IndexFunc(all, func(i int) bool { return disks[i].Name == d.Name }), Count: len(all)}
}

// RestoreNames takes over a stored inventory and gives the disks the names that they had. It
// returns a location with its new name. No device may be open.
func (s *Disks) RestoreNames(v inventory.Inventory, at Location) (_ Location, renamed []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	disks := slices.Clone(s.host)
	index := slices.IndexFunc(disks, func(d Disk) bool { return d.Name == at.disk.Name })
	var names []string
	for i := range disks {
		names = append(names, disks[i].Name)
	}
	names, renamed = inventory.AssignNames(names, namesToRestore(v, disks), func(id string) []int { return having(disks, id) }, nthName)
	for i := range disks {
		disks[i].Name = names[i]
	}
	s.host = disks
	s.inventory.Restore(v)
	if index < 0 { // it was unplugged meanwhile
		return at, renamed
	}
	return Location{&disks[index], at.partition}, renamed
}

// namesToRestore returns the names in ringo.yaml, and those of the cluster pools' disks that are there and differ from them.
func namesToRestore(v inventory.Inventory, disks []Disk) []inventory.Name {
	all := slices.Clone(v.Disks)
	for _, r := range v.Pooled {
		if len(having(disks, r.ID)) == r.Count && !slices.ContainsFunc(all, r.Clashes) {
			all = append(all, r)
		}
	}
	return all
}

// KeepPooledName has a disk keep its name in later starts, if a cluster pool knows a location on it by that name. The
// pool's name never changes, and must not lead an administrator to another disk.
func (s *Disks) KeepPooledName(name string, at Location) {
	disks := s.List()
	found := matchEnumerated(disks, name)
	if len(found) != 1 || !found[0].overlaps(at) {
		return
	}
	r := recordOf(disks, found[0].disk)
	s.inventory.Update(func(v *inventory.Inventory) {
		if !slices.Contains(v.Pooled, r) {
			v.Pooled = slices.DeleteFunc(v.Pooled, r.Clashes)
			v.Pooled = append(v.Pooled, r)
		}
	})
}

// nthName counts through the names of a disk's kind: sda, sdb, or nvme0n1, nvme1n1.
func nthName(like string, n int) string {
	if m := nvmeName.FindStringSubmatch(like); m != nil {
		return fmt.Sprintf("nvme%d%s", n, m[1])
	}
	letters := ""
	for ; n >= 0; n = n/26 - 1 {
		letters = string(rune('a'+n%26)) + letters
	}
	return like[:min(2, len(like))] + letters
}

// covers reports whether an enumerated name refers to a record's disk or to one of its partitions.
func covers(r inventory.Name, name string) bool {
	_, ok := partitionNumber(name, r.Name, partitionName)
	return ok
}

// remembered is the ID of the disk that an enumerated name means; empty if there is none.
func (s *Disks) remembered(name string) string {
	for _, r := range s.inventory.Get().Disks {
		if covers(r, name) {
			return r.ID
		}
	}
	return ""
}

// guestOwns reports whether a VM was given exactly this disk or partition.
func (s *Disks) guestOwns(l Location) bool {
	disks := s.List()
	return slices.ContainsFunc(s.inventory.Get().Guests, func(name string) bool {
		found := append(matchEnumerated(disks, name), matchID(disks, name)...)
		return len(found) == 1 && found[0].disk.same(l.disk) && found[0].partition == l.partition
	})
}

// withAliases adds to the devices that VMs were given the other names that VMs have for them.
func (s *Disks) withAliases(given, names []string) []string {
	var dropped []Location
	for _, name := range given {
		if !slices.Contains(names, name) {
			if l, err := s.Find(name); err == nil {
				dropped = append(dropped, l)
			}
		}
	}
	for _, name := range names {
		if len(dropped) > 0 && !slices.Contains(given, name) {
			if l, err := s.Find(name); err == nil && slices.Contains(dropped, l) {
				given = append(given, name)
			}
		}
	}
	return given
}

// Remembers reports whether an inventory has an enumerated name as exactly the disk of a location.
func (s *Disks) Remembers(v inventory.Inventory, name string, at Location) bool {
	disks := s.List()
	return slices.ContainsFunc(v.Disks, func(r inventory.Name) bool {
		all := having(disks, r.ID)
		return covers(r, name) && r.Count == 1 && len(all) == 1 && &disks[all[0]] == at.disk
	})
}

// Names are the devices in ringo.yaml.
type Names struct {
	OfVMs    []string
	State    string
	Swap     string
	Pools    []bundle.Pool
	Complete bool // no VM is left out
}

// Track records which disks the enumerated names mean, and forgets all other names.
func (s *Disks) Track(v *inventory.Inventory, n Names) {
	names := append(slices.Clone(n.OfVMs), n.State, n.Swap)
	for _, p := range n.Pools {
		names = append(names, p.Device)
	}
	v.Guests = s.withAliases(v.Guests, n.OfVMs)
	if n.Complete {
		v.Disks = slices.DeleteFunc(v.Disks, func(r inventory.Name) bool {
			return !slices.ContainsFunc(names, func(name string) bool { return covers(r, name) })
		})
		v.Guests = slices.DeleteFunc(v.Guests, func(name string) bool { return !slices.Contains(n.OfVMs, name) })
	}
	v.Pools = slices.DeleteFunc(v.Pools, func(r inventory.Pool) bool {
		return !slices.ContainsFunc(n.Pools, func(p bundle.Pool) bool { return p.Name == r.Name && p.Device == r.Device })
	})
	disks := s.List()
	for _, name := range names {
		for _, l := range matchEnumerated(disks, name) {
			if !slices.ContainsFunc(v.Disks, func(r inventory.Name) bool { return r.Name == l.disk.Name }) {
				v.Disks = append(v.Disks, recordOf(disks, l.disk))
			}
		}
	}
}
