package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// Env has the dependencies of a Manager.
type Env struct {
	Node     *node.Node
	Events   *event.Feed
	Tasks    *task.Manager
	Versions *Versions
	// Cluster is nil if the node cannot be in a cluster.
	Cluster Cluster
	// ReplicaOf names the replica to which a volume belongs, or returns "". It is nil on a node without keys.
	ReplicaOf func(full string) string
}

// Manager runs the volume operations of a node. Any goroutine may use it.
type Manager struct {
	*Versions
	node      *node.Node
	events    *event.Feed
	tasks     *task.Manager
	cluster   Cluster
	replicaOf func(full string) string

	isos    isoCache
	fetches openFetches
}

// NewManager makes a manager.
func NewManager(env Env) *Manager {
	return &Manager{
		Versions: env.Versions, node: env.Node, events: env.Events, tasks: env.Tasks, cluster: env.Cluster, replicaOf: env.ReplicaOf,
		fetches: openFetches{all: map[string]*fetch{}},
	}
}

// Open returns a volume as a disk. It is in use until that is closed.
func (m *Manager) Open(full string) (block.Disk, v1.Volume, error) {
	v, err := m.Find(full)
	if err != nil {
		return nil, v, err
	}
	p, name, err := m.node.Pools.Volume(full)
	if err != nil {
		return nil, v, err
	}
	d, err := p.Volume(name)
	return d, v, err
}

// Create creates an empty thin volume. copies applies only to cluster pools; 0 selects the pool's default.
func (m *Manager) Create(full string, size uint64, copies int) error {
	m.fetches.Discard(full)
	if copies != 0 {
		return m.changeShared(full, "copies", nil, func(p *clusterpool.Pool, name string) error { return p.CreateWith(name, size, copies) })
	}
	return m.change(full, nil, func(p storage.Store, name string) error { return p.Create(name, size) })
}

// Resize changes a volume's size. Only a plain pool keeps a copy in the trash before a shrink.
func (m *Manager) Resize(full string, size uint64, pre version.Precondition) error {
	if err := cmp.Or(m.checkNoReplica(full), m.checkNoTemplate(full), m.checkNotLog(full)); err != nil {
		return err
	}
	if err := m.node.Hibernation.CheckNotSaved(full, "resize the volume "+full); err != nil {
		return err
	}
	if v, err := m.Find(full); err == nil && size < v.Size {
		if err := m.checkUnprotected(full, "shrink the volume "+full); err != nil {
			return err
		}
	}
	return m.change(full, pre, func(p storage.Store, name string) error { return p.ResizeKeeping(name, size) })
}

// ReplicaOf names the replica to which a volume belongs, or returns "".
func (m *Manager) ReplicaOf(full string) string {
	if m.replicaOf == nil {
		return ""
	}
	return m.replicaOf(full)
}

// checkNoReplica refuses a change that would keep a replica from being synced or promoted.
func (m *Manager) checkNoReplica(full string) error {
	if replica := m.ReplicaOf(full); replica != "" {
		return errcode.Conflict.Suggest("the volume "+full+" belongs to the replica "+replica, remedy.DeleteReplica)
	}
	return nil
}

// checkNotLog refuses to resize the cluster's log. Its format depends on its size, so the node would lose it.
func (m *Manager) checkNotLog(full string) error {
	if _, name, _ := strings.Cut(full, "/"); name == storage.LogVolume && m.node.Pools.Cluster() != nil && m.node.Pools.ClusterPool(full) == nil {
		return errcode.Conflict.New("the volume "+full+" has the cluster's log, which grows by itself while its pool has room", "")
	}
	return nil
}

// checkNoTemplate refuses to change a volume that is a template's disk. It cannot check the templates on
// unreachable nodes.
func (m *Manager) checkNoTemplate(full string) error {
	refuse := func(name string) error {
		return errcode.Conflict.New("the volume "+full+" is a disk of the template "+name, "convert that to a VM first, or delete it with its disks")
	}
	for _, name := range m.node.VMs.VolumeUsers()[full] {
		v, end, err := m.node.VMs.Inspect(name)
		if err != nil {
			continue // it runs on another node
		}
		end()
		if d := v.Latest(); d.Template && slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Volume == full }) {
			return refuse(name)
		}
	}
	for _, v := range m.remoteVMsFor(full) {
		if d := v.Latest(); d.Template && slices.ContainsFunc(d.Disks, func(k v1.DefinedDisk) bool { return k.Volume == full }) {
			return refuse(v.Name)
		}
	}
	return nil
}

// Delete moves a volume to the trash. One that a live restore has not filled yet is deleted for good.
func (m *Manager) Delete(full string, pre version.Precondition) error {
	if err := cmp.Or(m.checkNoReplica(full), m.checkNoTemplate(full)); err != nil {
		return err
	}
	if err := m.checkUnprotected(full, "delete the volume "+full); err != nil {
		return err
	}
	if err := cmp.Or(m.node.Hibernation.CheckNotSaved(full, "delete the volume "+full), m.node.Snapshots.CheckDeleteVolume(full)); err != nil {
		return err
	}
	if m.node.Pools.IsHalfFilled(full) {
		return m.discard(full, pre)
	}
	return m.change(full, pre, func(p storage.Store, name string) error {
		if _, absent := m.Find(full); absent != nil {
			return p.MoveToTrash(name) // it reports that
		}
		users, err := m.users(full)
		if len(users) > 0 {
			return errInUse(full, users)
		}
		if err != nil {
			return err
		}
		return m.trashUnlessTaken(p, full, name)
	})
}

// discard deletes a half-filled volume that no VM has, which ends its restore.
func (m *Manager) discard(full string, pre version.Precondition) error {
	defer m.locks.Lock(full)()
	v, err := m.Find(full)
	if err != nil {
		return err
	}
	users, err := m.users(full)
	if len(users) > 0 {
		return errInUse(full, users)
	}
	if err := cmp.Or(err, pre.Check(v.Version)); err != nil {
		return err
	}
	defer m.changed(full)
	return m.node.Pools.Restores.Discard(full)
}

// trashUnlessTaken moves a volume to the trash, and restores it if a VM has got it since the check of its users. No lock
// could prevent that, since a node changes its own VMs without the cluster.
func (m *Manager) trashUnlessTaken(p storage.Store, full, name string) error {
	before := p.Trash()
	if err := p.MoveToTrash(name); err != nil {
		return err
	}
	all := p.Trash()
	i := slices.IndexFunc(all, func(x pool.Trashed) bool {
		return x.Name == name && !slices.ContainsFunc(before, func(old pool.Trashed) bool { return old.ID == x.ID })
	})
	if i < 0 { // a snapshot is deleted for good
		return nil
	}
	users, _ := m.users(full) // all nodes have just answered, or have an inventory
	if len(users) == 0 {
		return nil
	}
	defer m.changed(full)
	if err := p.Restore(all[i].ID, name); err != nil {
		return fmt.Errorf("the VM %s has just got the volume %s, which stays in the trash: %w", strings.Join(users, ", "), full, err)
	}
	return errInUse(full, users)
}

// users returns the VMs on any node that have a volume, whether they are on or off. Below level 0.5 it does not know
// the VMs of a node that does not answer, and returns an error too.
func (m *Manager) users(full string) ([]string, error) {
	users, err := m.node.VMs.OtherUsers(context.Background(), "", []string{full})
	return users[full], err
}

func errInUse(full string, vms []string) error {
	return errcode.InUse.New("the volume "+full+" is in use by the VM "+strings.Join(vms, ", "), "remove it from that VM first, or delete the VM with its disks")
}

// SetCopies sets how many copies a volume of a cluster pool has.
func (m *Manager) SetCopies(full string, copies int, pre version.Precondition) error {
	return m.changeShared(full, "copies", pre, func(p *clusterpool.Pool, name string) error { return p.SetCopies(name, copies) })
}

// MakeTemplate makes a volume of a cluster pool permanently read-only.
func (m *Manager) MakeTemplate(full string, pre version.Precondition) error {
	if err := m.checkNoReplica(full); err != nil {
		return err
	}
	return m.changeShared(full, "templates", pre, (*clusterpool.Pool).Seal)
}

// changeShared applies do to a volume like change, but fails unless the volume's pool supports a feature of
// cluster pools.
func (m *Manager) changeShared(full, feature string, pre version.Precondition, do func(p *clusterpool.Pool, name string) error) error {
	p, err := m.clusterPool(full, feature)
	if err != nil {
		return err
	}
	return m.change(full, pre, func(_ storage.Store, name string) error { return do(p, name) })
}

// clusterPool finds the pool of a volume that needs a feature of cluster pools.
func (m *Manager) clusterPool(full, feature string) (*clusterpool.Pool, error) {
	if _, _, err := m.node.Pools.Volume(full); err != nil {
		return nil, err
	}
	p := m.node.Pools.SlabPool(full)
	if p == nil {
		return nil, errcode.Invalid.New(feature+": only local pools and cluster pools have them, and "+full+" is in a plain pool", "")
	}
	return p, nil
}

// change runs do under the volume's lock.
func (m *Manager) change(full string, pre version.Precondition, do func(p storage.Store, name string) error) error {
	defer m.locks.Lock(full)()
	p, name, err := m.node.Pools.Volume(full)
	if err != nil {
		return err
	}
	if pre != nil {
		v, err := m.Find(full)
		if err == nil {
			err = pre(v.Version)
		}
		if err != nil {
			return err
		}
	}
	if err := do(p, name); err != nil {
		return err
	}
	m.changed(full)
	return nil
}

// changed advances a volume's version, and publishes the events.
func (m *Manager) changed(full string) {
	m.advance(full)
	m.events.Changed("volumes")
	m.node.VMs.Notify() // a VM's description has the size of its volumes
}

// Vacant fails if the name of a new volume is taken, or its pool is unusable.
func (m *Manager) Vacant(full string) error {
	p, name, err := m.node.Pools.Volume(full)
	if err != nil {
		return err
	}
	if _, exists := p.Stat(name); exists {
		return errcode.Conflict.New(pool.ErrExists.Error()+": "+log.Printable(full), "choose another name, or delete the volume first")
	}
	return nil
}
