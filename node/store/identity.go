package store

import (
	"cmp"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/config/settings"
	"ringo/internal/release"
	"ringo/internal/vmid"
)

// identityTable is a set of identities that is never changed, so that a reader waits for no disk.
type identityTable struct {
	byName Identities
	nameOf func() map[vmid.ID]string
	// dormant has the identities with an ID that VMs have brought to a level below 0.5. Nothing uses them until that
	// level is raised, so the node behaves as the release of its level does.
	dormant Identities
}

// newIdentityTable returns the table for a level. Below level 0.5, an identity with an ID becomes dormant, and its mark
// takes its place.
func newIdentityTable(level release.Level, ids, dormant Identities) *identityTable {
	t := &identityTable{byName: ids}
	if level < release.Level05 {
		t.byName, t.dormant = Identities{}, dormant.Clone()
		for name, x := range ids.All() {
			if x.ID() != "" {
				t.dormant.Set(name, x)
			}
			t.byName.Set(name, x.Mark(name))
		}
	}
	t.nameOf = sync.OnceValue(func() map[vmid.ID]string {
		names := make(map[vmid.ID]string, t.byName.Len())
		for name, x := range t.byName.All() {
			if id := x.ID(); id != "" {
				names[id] = name
			}
		}
		return names
	})
	return t
}

// dormantAfter returns the dormant identities that outlast a change of ringo.yaml.
func (t *identityTable) dormantAfter(stays func(vm string) bool, r Rename) Identities {
	next := Identities{}
	for name, x := range t.dormant.All() {
		if name == r.From {
			next.Set(r.To, x.Renamed(r.From, r.To))
		} else if stays(name) {
			next.Set(name, x)
		}
	}
	return next
}

// noIdentities is the table of a store that has not been loaded.
var noIdentities = newIdentityTable(release.Newest, Identities{}, Identities{})

func (s *Store) identityTable() *identityTable { return cmp.Or(s.identities.Load(), noIdentities) }

// Identities returns the identities of all VMs. The result must not be changed.
func (s *Store) Identities() Identities { return s.identityTable().byName }

// Identity returns the identity of a VM, which may be empty.
func (s *Store) Identity(vm string) vmid.Identity { return s.Identities().Get(vm) }

// IdentityByID returns the identity with an ID; "" if no VM of ringo.yaml has it.
func (s *Store) IdentityByID(id vmid.ID) vmid.Identity {
	t := s.identityTable()
	return t.byName.Get(t.nameOf()[id])
}

// NameByID returns the name of the VM of ringo.yaml that has an ID; "" if there is none.
func (s *Store) NameByID(id vmid.ID) string { return s.identityTable().nameOf()[id] }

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
		next.Set(v.Name, x)
	}
	return next
}

// claimingID gives an ID to a VM that has existed without one. That is its dormant ID, if it has one.
func (s *Store) claimingID(v *bundle.VM, mark vmid.Identity) vmid.Identity {
	if x := s.identityTable().dormant.Get(v.Name); x != "" {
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
	if next.equal(s.Identities()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.identities.Store(newIdentityTable(s.Level(), next, Identities{}))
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
