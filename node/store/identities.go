package store

import (
	"crypto/rand"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/vmid"
)

// Identities are the identities of the VMs of ringo.yaml, by name. The zero value has none.
//
// From level 0.5 on, each VM has one with an ID. Below that level, a name gets a random mark whenever a VM is created
// or deleted while snapshots of that name may exist.
//
// Each change of a VM copies and stores them all. A sorted list of encoded lines makes both cheap.
type Identities struct{ sorted []*identityLine }

// identityLine is never changed.
type identityLine struct {
	name     string
	identity vmid.Identity
	encoded  string // for the record, with the line break before it
}

func (ids Identities) find(name string) (at int, found bool) {
	return slices.BinarySearchFunc(ids.sorted, name, func(l *identityLine, name string) int { return strings.Compare(l.name, name) })
}

// Get returns the identity of a name, which may be empty.
func (ids Identities) Get(name string) vmid.Identity {
	if at, found := ids.find(name); found {
		return ids.sorted[at].identity
	}
	return ""
}

// Set gives a name an identity. An empty one removes the name. It changes the list in place, so ids must be a Clone.
func (ids *Identities) Set(name string, x vmid.Identity) {
	at, found := ids.find(name)
	if found {
		ids.sorted = slices.Delete(ids.sorted, at, at+1)
	}
	if x != "" {
		encoded := "\n  " + strconv.Quote(name) + ": " + strconv.Quote(string(x))
		ids.sorted = slices.Insert(ids.sorted, at, &identityLine{name, x, encoded})
	}
}

// Len returns the number of names.
func (ids Identities) Len() int { return len(ids.sorted) }

// All yields the names in their order, with their identities.
func (ids Identities) All() iter.Seq2[string, vmid.Identity] {
	return func(yield func(string, vmid.Identity) bool) {
		for _, l := range ids.sorted {
			if !yield(l.name, l.identity) {
				return
			}
		}
	}
}

// Clone returns a copy, with room for one more name.
func (ids Identities) Clone() Identities {
	return Identities{append(make([]*identityLine, 0, len(ids.sorted)+1), ids.sorted...)}
}

func (ids Identities) equal(other Identities) bool {
	return slices.EqualFunc(ids.sorted, other.sorted, func(a, b *identityLine) bool { return *a == *b })
}

// IsZero implements yaml.IsZeroer.
func (ids Identities) IsZero() bool { return ids.Len() == 0 }

// MarshalYAML implements yaml.Marshaler.
func (ids Identities) MarshalYAML() (any, error) { return maps.Collect(ids.All()), nil }

// UnmarshalYAML implements yaml.Unmarshaler.
func (ids *Identities) UnmarshalYAML(n *yaml.Node) error {
	var byName map[string]vmid.Identity
	if err := n.Decode(&byName); err != nil {
		return err
	}
	*ids = Identities{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		ids.Set(name, byName[name])
	}
	return nil
}

// appendTo appends the record's key ids, padded with spaces to a multiple of step. So a new VM does not move the texts
// that follow, and the disk need not write them again.
func (ids Identities) appendTo(out []byte, step int) []byte {
	if ids.IsZero() {
		return out
	}
	out = append(out, "ids:"...)
	start := len(out)
	for _, l := range ids.sorted {
		out = append(out, l.encoded...)
	}
	return endPaddedLine(out, len(out)-start, step)
}

// Renew is for VMs that are created or deleted below level 0.5.
func (ids *Identities) Renew(vms []string, hasSnapshots func(vm string) bool) {
	for _, vm := range vms {
		var mark vmid.Identity
		if hasSnapshots(vm) {
			mark = vmid.Identity(rand.Text())
		}
		ids.Set(vm, mark)
	}
}

// pruneBatch is how many marks one call of Prune examines. Each takes a search of all pools. It is more than the one mark
// that a deletion adds, so marks that are left over become fewer.
const pruneBatch = 8

// Prune drops some of the marks that protect nothing any more, since their name has neither a VM nor a snapshot. That
// happens after each migration, which deletes the VM before its snapshots. The random order of a map lets each mark have
// its turn.
func (ids *Identities) Prune(vms []string, hasSnapshots func(vm string) bool) {
	orphans := maps.Collect(ids.All())
	for _, vm := range vms {
		delete(orphans, vm)
	}
	left := pruneBatch
	for name := range orphans {
		if !hasSnapshots(name) {
			ids.Set(name, "")
		}
		left--
		if left == 0 {
			return
		}
	}
}
