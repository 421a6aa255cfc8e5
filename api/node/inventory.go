package node

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/internal/oplock"
)

// inventory is what the node remembers of its disks and NICs. It is stored with the settings.
type inventory struct {
	Disks []nameRecord `yaml:"disks,omitempty"`
	Pools []poolRecord `yaml:"pools,omitempty"`
	// Guests are the devices that VMs were given, as ringo.yaml names them. What is on them
	// now is the guest's, whatever it looks like.
	Guests []string     `yaml:"guests,omitempty"`
	NICs   []nameRecord `yaml:"nics,omitempty"`
}

// nameRecord says which disk or NIC an enumerated name means.
type nameRecord struct {
	Name string `yaml:"name"`
	// ID is a stable name or, for a disk without one, its traits. Count devices had it, and
	// this one was at Index among them.
	ID    string `yaml:"id"`
	Index int    `yaml:"index"`
	Count int    `yaml:"count"`
}

// poolRecord is the ID in the header of a pool of ringo.yaml.
type poolRecord struct {
	Name   string `yaml:"name"`
	Device string `yaml:"device"`
	ID     string `yaml:"id"`
}

func (v inventory) clone() inventory {
	return inventory{slices.Clone(v.Disks), slices.Clone(v.Pools), slices.Clone(v.Guests), slices.Clone(v.NICs)}
}

// inventoryStore is the current inventory and the way to its disk.
type inventoryStore struct {
	writing oplock.Mutex // one update at a time
	now     inventory    // guarded by the mu of drives; replaced, never changed in place
	save    func(inventory)
	lost    bool // Load could not read the settings, so no enumerated name is certain
}

func (s *drives) inventory() inventory {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known.now
}

// disks are the machine's, with the names that the inventory gives them.
func (s *drives) disks() []HostDisk {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.host
}

// update changes the inventory and stores it.
func (s *drives) update(change func(*inventory)) {
	s.known.writing.Lock()
	defer s.known.writing.Unlock()
	last := s.inventory()
	next := last.clone()
	if change(&next); reflect.DeepEqual(last, next) {
		return
	}
	s.mu.Lock()
	s.known.now = next
	s.mu.Unlock()
	if s.known.save != nil {
		s.known.save(next)
	}
}

// traits are what is known of a disk that has no stable name.
func (d *HostDisk) traits() string {
	i := d.Info()
	return Printable(strings.Join(strings.Fields(fmt.Sprintf("%s %s %s of %d bytes", d.Driver, i.Model, i.Serial, i.Size)), " "))
}

// having gives the indexes of the disks that have the ID of a record.
func having(disks []HostDisk, id string) (all []int) {
	for i := range disks {
		if disks[i].traits() == id || slices.Contains(disks[i].ids(), id) {
			all = append(all, i)
		}
	}
	return all
}

func recordOf(disks []HostDisk, d *HostDisk) nameRecord {
	id := append(uniqueIDs(disks, d), d.traits())[0]
	all := having(disks, id)
	return nameRecord{d.Name, id, slices.IndexFunc(all, func(i int) bool { return disks[i].Name == d.Name }), len(all)}
}

// rememberedNames gives devices, which the drivers call found, the names that they had. A
// remembered name never passes to another device: that gets the next unused one, by nth. renamed
// says which are not called as the drivers call them.
func rememberedNames(found []string, records []nameRecord, having func(id string) []int, nth func(like string, n int) string) (names, renamed []string) {
	names = make([]string, len(found))
	taken := map[string]bool{}
	for _, r := range records {
		taken[r.Name] = true
		if all := having(r.ID); len(all) == r.Count && r.Index >= 0 && r.Index < r.Count && names[all[r.Index]] == "" {
			names[all[r.Index]] = r.Name
		}
	}
	for i, name := range found {
		if names[i] == "" && !taken[name] {
			names[i], taken[name] = name, true
		}
	}
	for i := range found {
		for n := 0; names[i] == ""; n++ {
			if name := nth(found[i], n); !taken[name] {
				names[i], taken[name] = name, true
			}
		}
		if names[i] != found[i] {
			renamed = append(renamed, found[i]+" is "+names[i])
		}
	}
	return names, renamed
}

// recall takes over a stored inventory and gives the disks the names that they had. No device
// may be open.
func (s *drives) recall(v inventory) (renamed []string) {
	disks := slices.Clone(s.disks())
	var names []string
	for i := range disks {
		names = append(names, disks[i].Name)
	}
	names, renamed = rememberedNames(names, v.Disks, func(id string) []int { return having(disks, id) }, nthName)
	for i := range disks {
		disks[i].Name = names[i]
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.host, s.known.now = disks, v
	return renamed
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

func (r *nameRecord) covers(name string) bool {
	_, ok := partitionNumber(name, r.Name, partitionName)
	return ok
}

// remembered is the ID of the disk that an enumerated name means; empty if there is none.
func (s *drives) remembered(name string) string {
	for _, r := range s.inventory().Disks {
		if r.covers(name) {
			return r.ID
		}
	}
	return ""
}

// guestOwns tells whether a VM was given exactly this disk or partition.
func (s *drives) guestOwns(l location) bool {
	disks := s.disks()
	return slices.ContainsFunc(s.inventory().Guests, func(name string) bool {
		found := append(matchEnumerated(disks, name), matchID(disks, name)...)
		return len(found) == 1 && found[0].String() == l.String()
	})
}

// withAliases adds to the devices that VMs were given the other names that VMs have for them.
func (s *drives) withAliases(given, names []string) []string {
	var dropped []location
	for _, name := range given {
		if !slices.Contains(names, name) {
			if l, err := s.find(name); err == nil {
				dropped = append(dropped, l)
			}
		}
	}
	for _, name := range names {
		if len(dropped) > 0 && !slices.Contains(given, name) {
			if l, err := s.find(name); err == nil && slices.Contains(dropped, l) {
				given = append(given, name)
			}
		}
	}
	return given
}

// trackDevices records which disks and NICs the enumerated names of ringo.yaml mean, and forgets
// what it no longer names. The caller holds change.
func (n *Node) trackDevices() {
	b := n.defs.with
	var ofVMs []string
	add := func(d *bundle.VM) {
		for i := range d.Disks {
			ofVMs = append(ofVMs, d.Disks[i].Device)
		}
	}
	for i := range b.VMs {
		add(&b.VMs[i])
	}
	for _, v := range n.own() { // one that is on still has its last definition
		add(v.def())
	}
	names := append(slices.Clone(ofVMs), n.defs.keeper.first.Node.State)
	for _, p := range b.Pools {
		names = append(names, p.Device)
	}
	disks := n.drives.disks()
	n.drives.update(func(v *inventory) {
		v.NICs = trackNICs(v.NICs, b.Networks, n.host.NICs)
		v.Guests = n.drives.withAliases(v.Guests, ofVMs)
		if len(n.defs.left) == 0 { // else not all names are known
			v.Disks = slices.DeleteFunc(v.Disks, func(r nameRecord) bool { return !slices.ContainsFunc(names, r.covers) })
			v.Guests = slices.DeleteFunc(v.Guests, func(name string) bool { return !slices.Contains(ofVMs, name) })
		}
		v.Pools = slices.DeleteFunc(v.Pools, func(r poolRecord) bool {
			return !slices.Contains(b.Pools, bundle.Pool{Name: r.Name, Device: r.Device})
		})
		for _, name := range names {
			for _, l := range matchEnumerated(disks, name) {
				if !slices.ContainsFunc(v.Disks, func(r nameRecord) bool { return r.Name == l.disk.Name }) {
					v.Disks = append(v.Disks, recordOf(disks, l.disk))
				}
			}
		}
	})
}
