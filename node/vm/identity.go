package vm

import (
	"fmt"
	"slices"
	"time"

	"ringo/internal/locked"
	"ringo/internal/vmid"
	"ringo/node/store"
)

// ID returns the VM's ID; "" below level 0.5.
func (v *VM) ID() vmid.ID {
	if !v.manager.HasIDs() {
		return ""
	}
	if id := v.id.Load(); id != nil {
		return *id
	}
	return v.Identity().ID()
}

// knownID is ID for a caller that must not wait for the cluster's state. It is "" if only a store has the ID yet.
func (v *VM) knownID() vmid.ID {
	if !v.manager.HasIDs() {
		return ""
	}
	if id := v.id.Load(); id != nil {
		return *id
	}
	if key := v.key.Load(); key != nil && vmid.ID(*key).Valid() {
		return vmid.ID(*key)
	}
	return ""
}

// KnownID returns the ID of this node's VM with a name, or "". It does not wait for the settings or the cluster.
func (m *Manager) KnownID(name string) vmid.ID {
	if !m.HasIDs() {
		return ""
	}
	if id := m.env.Config.Store().Identity(name).ID(); id != "" {
		return id
	}
	for _, v := range m.HAVMs() {
		if v.Name() == name {
			return v.knownID()
		}
	}
	return ""
}

// Ref returns the VM's ID and its present name.
func (v *VM) Ref() vmid.Ref { return vmid.Ref{ID: v.ID(), Name: v.Name()} }

// Identity returns the VM's identity from its store.
func (v *VM) Identity() vmid.Identity {
	x := v.keeper().identity()
	if id := x.ID(); id != "" {
		v.id.CompareAndSwap(nil, &id)
	}
	return x
}

// Key returns the text by which the cluster's log, the VM's volumes and its LUNs know it; see state.VM.Key. The key of
// an HA VM never changes. A local VM chooses its key at each start, and keeps it through renames and live migrations.
func (v *VM) Key() string {
	if key := v.key.Load(); key != nil {
		return *key
	}
	return v.Ref().Key()
}

// SetKey gives a local VM that is about to arrive by live migration the key that it has on the source.
func (v *VM) SetKey(key string) { v.key.Store(&key) }

// HasIDs reports whether the node's level gives VMs IDs.
func (m *Manager) HasIDs() bool { return m.env.Config != nil && m.env.Config.Store().HasIDs() }

// lookupID returns the VM with an ID, or nil. Of two twins it returns the local one.
func (m *Manager) lookupID(id vmid.ID) *VM {
	if x, ok := m.ha.Lookup(id.Selector()); ok && m.env.Config.Store().IdentityByID(id) == "" {
		return m.lookupKey(x.Key)
	}
	if id == "" {
		return nil
	}
	var named *VM
	var local []*VM
	locked.Do(&m.mu, func() { named, local = m.named[m.env.Config.Store().NameByID(id)], m.local })
	if named != nil && named.ID() == id {
		return named
	}
	for _, v := range local { // the store learns of a rename or a deletion a moment before the VM
		if v.ID() == id {
			return v
		}
	}
	return nil
}

// lookupKey returns the HA VM on this node that has a key, or nil.
func (m *Manager) lookupKey(key string) *VM {
	all := m.HAVMs()
	if i := slices.IndexFunc(all, func(v *VM) bool { return v.Key() == key }); i >= 0 {
		return all[i]
	}
	return nil
}

// Identity returns the identity of a VM of this node or of an HA VM. It fails if there is no such VM.
func (m *Manager) Identity(name string) (vmid.Identity, error) {
	v, err := m.Find(name)
	if err == nil && !v.IsHA() {
		return v.Identity(), nil
	}
	if x, ok := m.ha.Lookup(name); ok {
		return x.Identity, nil
	}
	if err == nil { // it is being renamed, or has just been deleted
		return v.Identity(), nil
	}
	return "", err
}

// SetIdentity changes a VM's identity, apart from its ID.
func (m *Manager) SetIdentity(name string, x vmid.Identity) error {
	v, err := m.Find(name)
	if _, ok := m.ha.Lookup(name); ok && (err != nil || v.IsHA()) {
		return m.ha.member().SetIdentity(name, x)
	}
	if err != nil {
		return err
	}
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	ids := tx.Identities()
	switch last := ids.Get(name); {
	case last == x:
		return nil
	case last.ID() != x.ID():
		return fmt.Errorf("VM %s: %w", name, store.ErrChanged)
	}
	ids.Set(name, x)
	return tx.SetIdentities(ids)
}

// Renamed describes a VM that has had another name.
type Renamed struct {
	Name     string // the present one
	Identity vmid.Identity
}

// FormerNames returns, for each former name, the VMs of this node and of its cluster that have had it.
func (m *Manager) FormerNames() map[string][]Renamed {
	var all []Renamed
	for name, x := range m.env.Config.Store().Identities().All() {
		all = append(all, Renamed{name, x})
	}
	if c := m.ha.member(); c != nil {
		all = append(all, c.Renamed()...)
	}
	byFormer := map[string][]Renamed{}
	for _, r := range all {
		for _, name := range r.Identity.Former() {
			byFormer[name] = append(byFormer[name], r)
		}
	}
	return byFormer
}

// identitiesAfter returns the identities that the store gets with a draft. deleted are the VMs that the draft removes.
func (e *Editor) identitiesAfter(tx store.Tx, d *store.Draft, deleted []string, mode editMode) (store.Identities, error) {
	ids := tx.Identities()
	if r := d.Rename; r.From != "" {
		x := ids.Get(r.From).Renamed(r.From, r.To)
		ids.Set(r.From, "")
		ids.Set(r.To, x)
		return ids, nil
	}
	added := created(tx.Bundle(), d)
	switch {
	case e.VMs.HasIDs():
		for _, name := range deleted {
			ids.Set(name, "")
		}
		for _, name := range added {
			ids.Set(name, vmid.New().Identity())
		}
	case mode&transferring == 0:
		if len(deleted) > 0 {
			var names []string
			for _, v := range tx.DiskUsers() {
				names = append(names, v.Name)
			}
			ids.Prune(names, e.HasSnapshots)
		}
		ids.Renew(slices.Concat(deleted, added), e.HasSnapshots)
	}
	if d.Identity == nil || len(added) != 1 {
		return ids, nil
	}
	name, x := added[0], *d.Identity
	if e.VMs.HasIDs() {
		x = x.Assign(ids.Get(name).ID(), name, d.Bundle.VMs[d.Bundle.VMIndex(name)].UUID, time.Now())
	}
	if e.VMs.env.Config.Store().IdentityByID(x.ID()) != "" {
		return store.Identities{}, fmt.Errorf("VM %s: %w: another VM of this node has its ID", name, ErrExists)
	}
	ids.Set(name, x)
	return ids, nil
}
