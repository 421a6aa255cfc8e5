package store

import (
	"cmp"
	"crypto/rand"
	"maps"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/config/settings"
	"ringo/internal/release"
	"ringo/internal/vmid"
)

// Identities are the identities of the VMs of ringo.yaml, by name.
//
// From level 0.5 on, each VM has one with an ID. Below that level, a name gets a random mark whenever a VM is created
// or deleted while snapshots of that name may exist.
type Identities map[string]vmid.Identity

// Renew is for VMs that are created or deleted below level 0.5.
func (ids Identities) Renew(vms []string, hasSnapshots func(vm string) bool) {
	for _, vm := range vms {
		delete(ids, vm)
		if hasSnapshots(vm) {
			ids[vm] = vmid.Identity(rand.Text())
		}
	}
}

// pruneBatch is how many marks one call of Prune examines. Each takes a search of all pools. It is more than the one mark
// that a deletion adds, so marks that are left over become fewer.
const pruneBatch = 8

// Prune drops some of the marks that protect nothing any more, since their name has neither a VM nor a snapshot. That
// happens after each migration, which deletes the VM before its snapshots. The random order of a map lets each mark have
// its turn.
func (ids Identities) Prune(vms []string, hasSnapshots func(vm string) bool) {
	exists := make(map[string]bool, len(vms))
	for _, vm := range vms {
		exists[vm] = true
	}
	left := pruneBatch
	for name := range ids {
		if exists[name] {
			continue
		}
		if !hasSnapshots(name) {
			delete(ids, name)
		}
		left--
		if left == 0 {
			return
		}
	}
}

// identityTable is a set of identities that is never changed, so that a reader waits for no disk.
type identityTable struct {
	byName Identities
	byID   func() map[vmid.ID]vmid.Identity
	// dormant has the identities with an ID that VMs have brought to a level below 0.5. Nothing uses them until that
	// level is raised, so the node behaves as the release of its level does.
	dormant Identities
}

// newIdentityTable returns the table for a level. Below level 0.5, an identity with an ID becomes dormant, and its mark
// takes its place.
func newIdentityTable(level release.Level, ids, dormant Identities) *identityTable {
	t := &identityTable{byName: ids}
	if level < release.Level05 {
		t.byName, t.dormant = Identities{}, Identities{}
		maps.Copy(t.dormant, dormant)
		for name, x := range ids {
			if x.ID() != "" {
				t.dormant[name] = x
			}
			if mark := x.Mark(name); mark != "" {
				t.byName[name] = mark
			}
		}
	}
	t.byID = sync.OnceValue(func() map[vmid.ID]vmid.Identity {
		byID := make(map[vmid.ID]vmid.Identity, len(t.byName))
		for _, x := range t.byName {
			byID[x.ID()] = x
		}
		return byID
	})
	return t
}

// dormantAfter returns the dormant identities that outlast a change of ringo.yaml.
func (t *identityTable) dormantAfter(stays func(vm string) bool, r Rename) Identities {
	next := Identities{}
	for name, x := range t.dormant {
		if name == r.From {
			next[r.To] = x.Renamed(r.From, r.To)
		} else if stays(name) {
			next[name] = x
		}
	}
	return next
}

// noIdentities is the table of a store that has not been loaded.
var noIdentities = newIdentityTable(release.Newest, nil, nil)

func (s *Store) identityTable() *identityTable { return cmp.Or(s.identities.Load(), noIdentities) }

// Identities returns the identities of all VMs. The result must not be changed.
func (s *Store) Identities() Identities { return s.identityTable().byName }

// Identity returns the identity of a VM, which may be empty.
func (s *Store) Identity(vm string) vmid.Identity { return s.Identities()[vm] }

// IdentityByID returns the identity with an ID; "" if no VM of ringo.yaml has it.
func (s *Store) IdentityByID(id vmid.ID) vmid.Identity {
	if id == "" {
		return ""
	}
	return s.identityTable().byID()[id]
}

// HasIDs reports whether the node's level gives VMs IDs.
func (s *Store) HasIDs() bool { return s.Level() >= release.Level05 }

// assignIDs returns identities with an ID for each VM of ringo.yaml, and for no other name. assign is called for each
// VM that has none yet.
func (tx Tx) assignIDs(assign func(v *bundle.VM, mark vmid.Identity) vmid.Identity) Identities {
	next := Identities{}
	for _, v := range tx.DiskUsers() {
		x := tx.c.store.Identity(v.Name)
		if x.ID() == "" {
			x = assign(v, x)
		}
		next[v.Name] = x
	}
	return next
}

// claimingID gives an ID to a VM that has existed without one. That is its dormant ID, if it has one.
func (s *Store) claimingID(v *bundle.VM, mark vmid.Identity) vmid.Identity {
	if x := s.identityTable().dormant[v.Name]; x != "" {
		return x.Resume(vmid.Claim{Name: v.Name, Mark: string(mark), UUID: v.UUID, Time: time.Now()})
	}
	return mark.Assign(vmid.New(), v.Name, v.UUID, time.Now())
}

// identifyAtStart gives an ID to each VM that the node starts with. stored is its last record, or nil. The caller
// holds the lock.
func (c *Config) identifyAtStart(stored *record) {
	s := &c.store
	if !s.HasIDs() || c.tree == nil || s.Err() != nil {
		return
	}
	derivedID := s.deriver()
	assign := derivedID
	if stored != nil {
		last := sync.OnceValues(func() (*settings.Tree, error) { return settings.Read([]byte(stored.Node)) })
		assign = func(v *bundle.VM, mark vmid.Identity) vmid.Identity {
			if t, err := last(); err == nil && !t.Has("vms", v.Name) { // a new bundle has added it
				return vmid.New().Identity()
			}
			if stored.Level == release.Newest && stored.Node == stored.Bundle { // as an installation has written it
				return derivedID(v, mark)
			}
			return s.claimingID(v, mark)
		}
	}
	next := Tx{c}.assignIDs(assign)
	if maps.Equal(next, s.Identities()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.identities.Store(newIdentityTable(s.Level(), next, nil))
	if err := s.write(s.text, s.migrations); err != nil {
		s.log.Errorf("node.state: the IDs of the VMs are stored only with the next change: %v", err)
	}
}

// deriver returns a function that identifies a bundle's VM on a node that remembers nothing. The ID is the same at each
// start, so the VM keeps its snapshots and backups, and is recognized if the cluster has taken it over.
func (s *Store) deriver() func(*bundle.VM, vmid.Identity) vmid.Identity {
	installation := sync.OnceValue(func() string {
		k, err := keys.Parse(s.bundle.Keys())
		if err != nil {
			return ""
		}
		return k.Installation()
	})
	return func(v *bundle.VM, mark vmid.Identity) vmid.Identity {
		return mark.Assign(vmid.Derive(installation(), s.bundle.Node.Name, v.Name), v.Name, v.UUID, time.Now())
	}
}
