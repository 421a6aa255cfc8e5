package hostdisk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/node/health"
	"ringo/node/inventory"
	"ringo/storage/block"
)

const (
	// removalAlertTime is how long a disk that has gone without warning is a problem, unless somebody still has it
	// open. A pool reports its missing disks by itself.
	removalAlertTime = 10 * time.Minute
	// maxDeparted limits the disks that are remembered.
	maxDeparted = 256
)

// Departed is a disk that the machine has lost since the node started.
type Departed struct {
	Name, Slot, Serial string
	User               string // who had it then, or ""

	ids       []string
	traits    string
	locate    func(on bool) error
	why       string
	at        time.Time
	announced bool
	wasOpened bool     // so a pool or a VM may still call it by its name
	returned  bool     // the same disk is back
	replaced  bool     // another disk is in its slot
	claims    []string // the keys of Disks.users whose handles still lead to it
}

// AtSlot returns the words that say where a disk is, or nothing.
func AtSlot(slot string) string {
	if slot == "" {
		return ""
	}
	return " at " + slot
}

// is reports whether a disk may be the departed one.
func (g *Departed) is(d *Disk) bool {
	return !g.returned && g.traits == d.traits() && slices.Equal(g.ids, d.ids())
}

// Unplug takes a disk off the list, also if it is open. Its handles stay with the old block.Disk, and fail.
func (s *Disks) Unplug(disk block.Disk, why string, announced bool) (_ Departed, listed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.host, func(d Disk) bool { return d.Disk == disk })
	if i < 0 {
		return Departed{}, false
	}
	d := &s.host[i]
	g := &Departed{
		Name: d.Name, Slot: d.Slot, Serial: d.Info().Serial, ids: d.ids(), traits: d.traits(), locate: d.Locate,
		why: why, at: time.Now(), announced: announced, wasOpened: s.opened[d.Name],
	}
	for taken, by := range s.users {
		if len(matchEnumerated(s.host[i:i+1], taken)) > 0 {
			g.User, g.claims = by, append(g.claims, taken)
			if f := s.onRemoval[taken]; f != nil {
				delete(s.onRemoval, taken)
				go f()
			}
		}
	}
	// A disk that returns and goes again has one record.
	s.departed = append(slices.DeleteFunc(s.departed, func(o *Departed) bool { return o.Name == g.Name }), g)
	if unused := slices.IndexFunc(s.departed, func(o *Departed) bool { return len(o.claims) == 0 }); len(s.departed) > maxDeparted && unused >= 0 {
		s.departed = slices.Delete(s.departed, unused, unused+1)
	}
	s.host = slices.Delete(slices.Clone(s.host), i, i+1)
	delete(s.shares, disk)
	return *g, true
}

// OnRemoval has f called, in a goroutine of its own, if the disk of an open location is removed before that is closed.
// An idle user would not notice that otherwise. A disk that is being released may still answer for a moment.
func (s *Disks) OnRemoval(l Location, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wasRemoved(l.disk) {
		go f()
	} else {
		s.onRemoval[l.String()] = f
	}
}

// wasRemoved reports whether Unplug has taken a disk off the list. mu is held.
func (s *Disks) wasRemoved(d *Disk) bool {
	return slices.ContainsFunc(s.departed, func(g *Departed) bool { return g.Name == d.Name }) &&
		!slices.ContainsFunc(s.host, func(o Disk) bool { return o.Disk == d.Disk })
}

// released notes that a claim has ended. mu is held.
func (s *Disks) released(name string) {
	delete(s.onRemoval, name)
	for _, g := range s.departed {
		g.claims = slices.DeleteFunc(slices.Clone(g.claims), func(c string) bool { return c == name })
	}
}

// Add adds a disk that has appeared after the node was made, and returns its name. The disk's own Name only shows the
// kind of name, and is empty for a SCSI disk.
//
// A disk gets the name that the inventory remembers for it, or that it had before it was unplugged. Otherwise it gets
// the first that is neither used nor remembered. So a name that somebody may still hold never passes to another disk.
func (s *Disks) Add(disk Disk) string {
	records := s.inventory.Get().Disks
	s.mu.Lock()
	defer s.mu.Unlock()
	disk.key = s.key
	disk.Name = cmp.Or(disk.Name, "sd")
	disk.Name = cmp.Or(s.formerName(&disk, records), s.freeName(&disk, records))
	for _, g := range s.departed {
		g.returned = g.returned || g.Name == disk.Name && g.is(&disk)
		g.replaced = g.replaced || g.Slot != "" && g.Slot == disk.Slot
	}
	s.host = append(slices.Clip(s.host), disk)
	return disk.Name
}

func (s *Disks) isListed(name string) bool {
	return slices.ContainsFunc(s.host, func(d Disk) bool { return d.Name == name })
}

// formerName returns the name that a disk has had, or "". mu is held.
func (s *Disks) formerName(d *Disk, records []inventory.Name) string {
	all := append(slices.Clip(s.host), *d)
	for _, r := range records {
		if !s.isListed(r.Name) && r.Count == 1 && slices.Equal(having(all, r.ID), []int{len(all) - 1}) {
			return r.Name
		}
	}
	for _, g := range s.departed {
		if len(g.ids) > 0 && g.is(d) && !s.isListed(g.Name) { // without an ID it could be any disk of its model
			return g.Name
		}
	}
	return ""
}

// freeName returns the first name of a disk's kind that means no other disk. mu is held.
func (s *Disks) freeName(d *Disk, records []inventory.Name) string {
	var taken []string
	for _, other := range s.host {
		taken = append(taken, other.Name)
	}
	for _, r := range records {
		taken = append(taken, r.Name)
	}
	for _, g := range s.departed {
		if g.wasOpened {
			taken = append(taken, g.Name)
		}
	}
	// The namespaces of an NVMe controller share its number, and no other controller has that.
	for _, other := range s.host {
		if prefix := controllerPrefix(other.Name); prefix != "" && other.PCI == d.PCI && d.PCI != "" {
			if name := prefix + strings.TrimPrefix(d.Name, controllerPrefix(d.Name)); !slices.Contains(taken, name) {
				return name
			}
		}
	}
	for n := 0; ; n++ {
		name := nthName(d.Name, n)
		prefix := controllerPrefix(name)
		if !slices.ContainsFunc(taken, func(o string) bool { return o == name || prefix != "" && controllerPrefix(o) == prefix }) {
			return name
		}
	}
}

// controllerPrefix returns nvme3 for nvme3n1, and "" for other kinds of names.
func controllerPrefix(name string) string {
	if m := nvmeName.FindStringSubmatch(name); m != nil {
		return strings.TrimSuffix(name, m[1])
	}
	return ""
}

// Problems reports the disks that have gone while they were open, and the ones that have just gone without warning.
func (s *Disks) Problems() (all []health.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.departed {
		text := fmt.Sprintf("the disk %s (serial number %q)%s was removed, since %s", g.Name, g.Serial, AtSlot(g.Slot), g.why)
		switch {
		case len(g.claims) > 0 && g.returned:
			all = append(all, health.Criticalf(health.DiskRemoved, "disk "+g.Name, "%s; it is back, but may have lost writes, and %s has not opened it again", text, g.User))
		case len(g.claims) > 0:
			all = append(all, health.Criticalf(health.DiskRemoved, "disk "+g.Name, "%s; it was in use by %s", text, g.User))
		case !g.announced && !g.returned && !g.replaced && time.Since(g.at) < removalAlertTime:
			all = append(all, health.Warningf(health.DiskRemoved, "disk "+g.Name, "%s", text))
		}
	}
	return all
}

// Locate switches the light at the slot of a disk, or at the slot that a removed disk was in.
func (s *Disks) Locate(name string, on bool) error {
	var locate func(bool) error
	l, err := s.Find(name)
	if err == nil {
		locate = l.disk.Locate
	} else if g := s.findDeparted(name); g != nil {
		locate = g.locate
	} else {
		return err
	}
	if locate == nil {
		return errcode.Conflict.Errorf("the slot of %s has no light that Ringo can switch; find the disk by its serial number", name)
	}
	if err := locate(on); err != nil {
		return errcode.Conflict.Errorf("the light of %s cannot be switched: %w", name, err)
	}
	return nil
}

func (s *Disks) findDeparted(name string) *Departed {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range slices.Backward(s.departed) {
		if g.Name == name || slices.ContainsFunc(g.ids, func(id string) bool { return strings.EqualFold(id, name) }) {
			return g
		}
	}
	return nil
}
