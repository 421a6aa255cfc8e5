package volume

import (
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/lazyregexp"
	"ringo/internal/panics"
)

const (
	// maxISO is the size of a Blu-ray disc with two layers.
	maxISO = 50 << 30
	// probeTime is how long a list waits for volumes to be read.
	probeTime = 3 * time.Second
)

var isoName = lazyregexp.New(`(?i)[-._]iso$`)

// isoCache remembers which volumes hold an ISO image.
type isoCache struct {
	known   sync.Map   // bool, by the volume's version
	probing sync.Mutex // held by the one goroutine that reads volumes, which may hang
}

// ISOs lists the volumes that are in a CD drive, or are unused and hold an ISO image. With probe, it first reads
// the unused volumes that it has not read yet, which briefly puts each in use. A volume that has not been read is
// judged by its name.
func (m *Manager) ISOs(probe bool) []v1.Volume {
	inDrive, all := m.volumesInDrives(), m.List()
	unused := func(v v1.Volume) bool { return v.UsedBy == "" && !v.Snapshot && !v.Swap && v.Size <= maxISO }
	if probe && m.isos.probing.TryLock() {
		done := make(chan struct{})
		volumes := slices.Clone(all)
		panics.Go(func() {
			defer close(done)
			defer m.isos.probing.Unlock()
			m.probe(slices.DeleteFunc(volumes, func(v v1.Volume) bool { return !unused(v) }))
		})
		select {
		case <-done:
		case <-time.After(probeTime):
		}
	}
	return slices.DeleteFunc(all, func(v v1.Volume) bool {
		is, known := m.isos.known.Load(v.Version)
		return !inDrive[v.Name] && !(unused(v) && (is == true || !known && isoName.MatchString(v.Name)))
	})
}

// probe reads the volumes that are new, and forgets all others than these.
func (m *Manager) probe(volumes []v1.Volume) {
	present := map[any]bool{}
	for _, v := range volumes {
		present[v.Version] = true
		if _, known := m.isos.known.Load(v.Version); known || v.InUse || v.CurrentCopies < v.Copies {
			continue
		}
		if is, err := m.node.Backends.HoldsISO(v.Name); err == nil {
			m.isos.known.Store(v.Version, is)
		}
	}
	for version := range m.isos.known.Range {
		if !present[version] {
			m.isos.known.Delete(version)
		}
	}
}

// volumesInDrives returns the volumes in the CD drives of this node's VMs and of all HA VMs.
func (m *Manager) volumesInDrives() map[string]bool {
	all, seen := map[string]bool{}, map[string]bool{}
	add := func(d *bundle.VM) {
		for _, c := range d.CDROMs {
			all[c.Volume] = true
		}
		seen[d.Name] = true
	}
	for _, v := range m.node.VMs.List() {
		add(v.Latest())
	}
	for _, users := range m.node.VMs.VolumeUsers() {
		for _, name := range users {
			if seen[name] {
				continue
			}
			seen[name] = true
			if x, ok := m.node.VMs.HA().Lookup(name); ok {
				if d, err := m.node.VMs.Validate(name, x.Definition); err == nil {
					add(d)
				}
			}
		}
	}
	return all
}
