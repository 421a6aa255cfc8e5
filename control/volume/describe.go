package volume

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/version"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// List returns the volumes of all pools.
func (m *Manager) List() (all []v1.Volume) {
	x := m.newIndex()
	for _, p := range m.node.Pools.Stores() {
		for _, v := range p.Volumes() {
			all = append(all, x.describe(p.Name+"/"+v.Name, v))
		}
	}
	return all
}

// Size returns the size of a volume, or 0 if this node knows none of that name. It is far cheaper than Find.
func (m *Manager) Size(full string) uint64 {
	p, name, err := m.node.Pools.Listing(full)
	if err != nil {
		return 0
	}
	for _, v := range p.WithPrefix(name) {
		if v.Name == name {
			return v.Size
		}
	}
	return 0
}

// Find looks a volume up.
func (m *Manager) Find(full string) (v1.Volume, error) {
	d, err := m.Details(full)
	return d.Volume, err
}

// Details returns a volume like Find, together with its copies, snapshots and linked clones.
func (m *Manager) Details(full string) (v1.VolumeDetails, error) {
	p, name, err := m.node.Pools.Listing(full)
	if err != nil {
		return v1.VolumeDetails{}, err
	}
	all := p.WithPrefix(name)
	i := slices.IndexFunc(all, func(v pool.Info) bool { return v.Name == name })
	if i < 0 {
		return v1.VolumeDetails{}, errcode.Restate(pool.ErrAbsent, pool.ErrAbsent.Error()+": "+full)
	}
	return m.newIndex().details(full, all[i], all), nil
}

// index has what describes volumes by their full names, so that a list takes linear time.
type index struct {
	manager  *Manager
	catalogs map[string]*catalog.State // by pool
	users    map[string][]string       // VMs, in any order and with repeats
	names    map[string]string         // of the VMs without HA, by key
	starts   map[string][]any          // the name and start count of each VM on this node that uses the volume
	// owners returns the VMs of the checkpoints. Only the description of a snapshot needs them.
	owners func() map[string]string
}

func (m *Manager) newIndex() *index {
	x := &index{manager: m, catalogs: map[string]*catalog.State{}, users: m.node.VMs.VolumeUsers(), starts: map[string][]any{}}
	x.names = map[string]string{}
	x.owners = sync.OnceValue(m.node.Snapshots.Owners)
	for _, vm := range m.node.VMs.Remote() {
		x.names[string(vm.ID)] = vm.Name
		for _, volume := range vm.Volumes {
			x.users[volume] = append(x.users[volume], vm.Name)
		}
	}
	for _, vm := range m.node.VMs.Local() {
		x.names[vm.Key()] = vm.Name()
	}
	for _, vm := range m.node.VMs.List() {
		for _, d := range vm.Definition().Disks {
			if d.Volume != "" {
				x.starts[d.Volume] = append(x.starts[d.Volume], vm.Name(), vm.Status().Starts)
			}
		}
	}
	for _, name := range m.node.Pools.SlabPools() {
		x.catalogs[name] = m.catalogOf(name)
	}
	return x
}

// record returns the catalog's record of a volume, or nil.
func (x *index) record(full string) *catalog.Volume {
	in, name, _ := strings.Cut(full, "/")
	if s := x.catalogs[in]; s != nil {
		if v := s.Find(in, name); v != nil && !v.Incomplete {
			return v
		}
	}
	return nil
}

// host returns the record of the volume in which another is embedded, or nil.
func (x *index) host(full string) (host *catalog.Volume) {
	in, name, _ := strings.Cut(full, "/")
	if s := x.catalogs[in]; s != nil {
		host, _ = s.FindEmbedded(in, name)
	}
	return host
}

// usersOf returns the sorted names of the VMs that use a volume.
func (x *index) usersOf(full string) []string {
	users := slices.Clone(x.users[full])
	if r := x.record(full); r != nil && r.Holder.Name != "" {
		users = append(users, x.holderName(r.Holder))
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// describe returns a volume's version too. That changes with the volume, and whenever a VM that uses it
// is started. In a cluster pool it depends only on the catalog, so all nodes agree on it.
func (x *index) describe(full string, v pool.Info) v1.Volume {
	users := x.usersOf(full)
	d := v1.Volume{Name: full, Size: v.Size, Used: v.Used, InUse: v.InUse, Snapshot: v.Snapshot, UsedBy: v1.NamesOf(users...)}
	origin, _, _ := strings.Cut(full, "@")
	r := cmp.Or(x.record(full), x.host(full), x.record(origin))
	if v.Snapshot {
		d.SnapshotOf = x.owners()[full]
	}
	d.Swap = x.manager.node.Pools.IsSwap(full)
	d.Restoring = !v.Snapshot && x.manager.node.Pools.IsHalfFilled(full)
	if r == nil {
		d.Version = version.Of(x.manager.boot, full, v.Size, x.manager.generation(full), x.starts[full])
		return d
	}
	d.Version = version.Of(r.ID, full, v.Size, r.Copies, r.Sealed, r.Starts)
	d.Copies, d.CurrentCopies = r.Copies, r.Count(catalog.Current)
	d.Checksums, d.Damaged = describeChecksums(r.Checksums), r.Damaged
	if pools := x.manager.node.Pools.Manager(full); pools != nil && r.Copies > 1 {
		d.CurrentCopies = pools.AvailableCopies(r)
	}
	if !v.Snapshot {
		d.Template = r.Sealed
		if r.Owner != catalog.LocalNode {
			d.Owner = r.Owner
		}
		if base := x.catalogs[r.Pool].Volumes[r.Base]; base != nil {
			d.Base = base.FullName()
		}
	}
	return d
}

// details describes a volume. Its snapshots are among siblings.
func (x *index) details(full string, v pool.Info, siblings []pool.Info) v1.VolumeDetails {
	d := v1.VolumeDetails{Volume: x.describe(full, v), Legs: []v1.Copy{}, Snapshots: []string{}, Clones: []string{}}
	prefix := strings.TrimSuffix(full, v.Name)
	for _, s := range siblings {
		if s.Snapshot && strings.HasPrefix(s.Name, v.Name+"@") {
			d.Snapshots = append(d.Snapshots, prefix+s.Name)
		}
	}
	r := x.record(full)
	if r == nil {
		return d
	}
	for _, name := range x.catalogs[r.Pool].ClonesOf(r.ID) {
		d.Clones = append(d.Clones, prefix+name)
	}
	for _, g := range r.Legs {
		if g.State != catalog.Removed {
			c, pools := describeCopy(x.catalogs[r.Pool], &g), x.manager.node.Pools.Manager(full)
			c.Unreachable = g.State == catalog.Current && pools != nil && !pools.Available(&g)
			d.Legs = append(d.Legs, c)
		}
	}
	return d
}

func describeCopy(s *catalog.State, g *catalog.Leg) v1.Copy {
	c := v1.Copy{State: string(g.State), LUNs: []string{}}
	for _, id := range g.LUNs() {
		c.LUNs, c.Site = append(c.LUNs, s.NameOf(s.LUNs[id])), s.LUNs[id].Site
	}
	if r := g.Resync; r != nil {
		c.State, c.Total, c.Left = v1.CopyResyncing, r.Total, r.Left
	}
	return c
}

// holderName returns the present name of a volume's holder. The catalog does not learn of a local VM's rename.
func (x *index) holderName(h catalog.Holder) string {
	if name := x.names[h.Name]; name != "" && h.Kind == catalog.LocalVM {
		return name
	}
	return h.VM()
}
