package clusterpool

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"ringo/internal/vmid"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
)

// Definition describes an HA VM for the day on which its pool is adopted.
type Definition struct{ Text, Identity string }

// DefinitionOf shortens the identity to what a header has room for.
func DefinitionOf(text string, identity vmid.Identity) Definition {
	return Definition{Text: text, Identity: string(identity.Shortened(slab.MaxIdentity))}
}

// definitions holds the cluster's VM definitions as of one index of its log.
type definitions struct {
	index    uint64
	version  uint64 // rises when byVolume changes
	byVolume map[string]Definition
	sums     map[string]uint64 // by volume, of those that fit into a header
}

// SetDefinitions says which HA VM writes to each POOL/NAME, at an index of the cluster's log. The headers of
// the volumes follow. The map is not changed afterwards, and calls do not overlap.
func (m *Manager) SetDefinitions(index uint64, byVolume map[string]Definition) {
	last, next := m.definitions.Load(), &definitions{index: index, version: 1, byVolume: byVolume, sums: map[string]uint64{}}
	if last != nil && maps.Equal(last.byVolume, byVolume) {
		m.ConfirmDefinitions(index)
		return
	}
	if last != nil {
		next.version += last.version
	}
	for volume, d := range byVolume {
		if last != nil && last.byVolume[volume] == d {
			next.sums[volume] = last.sums[volume]
		} else if slab.Fits(d.Text) {
			next.sums[volume] = d.sum()
		}
	}
	m.definitions.Store(next)
	m.redefined.Notify()
}

// ConfirmDefinitions says that those of the last SetDefinitions still hold at a later index.
func (m *Manager) ConfirmDefinitions(index uint64) {
	if last := m.definitions.Load(); last != nil && last.index != index {
		next := *last
		next.index = index
		m.definitions.Store(&next)
	}
}

// of returns what belongs into the headers of a volume.
func (all *definitions) of(v *catalog.Volume) Definition {
	if all.sumOf(v) == 0 {
		return Definition{}
	}
	return all.byVolume[v.FullName()]
}

func (all *definitions) sumOf(v *catalog.Volume) uint64 {
	if !v.Listed() { // another volume may have its name
		return 0
	}
	return all.sums[v.FullName()]
}

func (d Definition) sum() uint64 {
	if d.Text == "" {
		return 0
	}
	return checksum(d.Identity, d.Text)
}

// checksum is never 0.
func checksum(parts ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, parts...)
	return h.Sum64() | 1
}

func descriptionSum(d catalog.Description, trashed bool) uint64 {
	return checksum(d.Name, d.Copies, d.Sealed, trashed)
}

// needsStamp reports whether the headers of a volume without an owner may be outdated, and this node could
// write them.
func (m *Manager) needsStamp(v *catalog.Volume) bool {
	all := m.definitions.Load()
	if m.Locked(v.Pool) { // the definition cannot be sealed
		all = nil
	}
	return all.outdate(v) && slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current && m.reachable(&g) })
}

// outdate reports whether the headers of a volume without an owner may differ from its record, or from these
// definitions. all may be nil.
func (all *definitions) outdate(v *catalog.Volume) bool {
	return !v.Deleting && (v.Stamped.Volume != descriptionSum(v.Description, v.Trashed != 0) || all != nil && v.Stamped.VM != all.sumOf(v))
}

// followDefinition takes the cluster's definition for the next header. The caller holds mu.
func (t *stamper) followDefinition(v *catalog.Volume) {
	all := t.set.manager.definitions.Load()
	if all == nil || t.set.manager.Locked(v.Pool) {
		return
	}
	d, now := t.stored(all.of(v)), slab.LogPosition{Era: t.set.pool.Era, Index: all.index}
	switch {
	case t.defined.Compare(now) > 0: // this node is behind the last owner
	case d.Text == "" && (t.inherited() || t.vm.Text == ""):
	case d != t.vm || t.defined.Index == 0 || t.inherited():
		t.vm, t.defined = d, now
	}
}

// inherited reports whether the definition is from before an adoption. It stays until a VM of this
// cluster has the volume: the adoption may have failed to define its VM.
func (t *stamper) inherited() bool { return t.defined.Era < t.set.pool.Era }

// written returns what the headers are known to have.
func (t *stamper) written() (s catalog.Stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.last; h != nil {
		s.Volume = descriptionSum(h.Description, h.Trashed)
		if !t.inherited() {
			s.VM = Definition{t.plain(h.Definition), h.Identity}.sum()
		}
	}
	return s
}

// Stamp writes the definition that the cluster has now into the volume's headers. Without it they
// follow a moment later.
func (d *Disk) Stamp() error {
	if d.handle.Load() == nil {
		return nil
	}
	return d.owned.legs.stamper.stamp()
}
