package volume

import (
	"slices"
	"sync"

	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// Manager runs the volume operations of a node. Any goroutine may use it.
type Manager struct {
	node   *node.Node
	boot   string
	events *event.Feed
	tasks  *task.Manager
	locks  version.Locks // by full name

	mu          sync.Mutex        // guards generations
	generations map[string]uint64 // how often each volume was created or changed
}

// NewManager makes a manager. boot identifies this run of the node in versions.
func NewManager(n *node.Node, boot string, events *event.Feed, tasks *task.Manager) *Manager {
	return &Manager{node: n, boot: boot, events: events, tasks: tasks, generations: map[string]uint64{}}
}

// List gives the volumes of all pools.
func (m *Manager) List() (all []v1.Volume) {
	users := m.node.VMs.VolumeUsers()
	for _, p := range m.node.Pools.Stores() {
		for _, v := range p.Volumes() {
			all = append(all, m.describe(p.Name+"/"+v.Name, v, users))
		}
	}
	return all
}

// describe gives a volume's version too. That changes with the volume, and whenever a VM that
// uses it is started.
func (m *Manager) describe(full string, v pool.Info, users map[string][]string) v1.Volume {
	values := []any{m.boot, full, v.Size, m.generation(full)}
	for _, vm := range m.node.VMs.List() {
		for _, d := range vm.Definition().Disks {
			if d.Volume == full {
				values = append(values, vm.Name(), vm.Status().Starts)
			}
		}
	}
	return v1.Volume{Name: full, Version: version.Of(values...), Size: v.Size, Used: v.Used, InUse: v.InUse, Snapshot: v.Snapshot, UsedBy: v1.NamesOf(users[full]...)}
}

// Find looks a volume up.
func (m *Manager) Find(full string) (v1.Volume, error) {
	p, name, err := m.node.Pools.Volume(full)
	if err != nil {
		return v1.Volume{}, err
	}
	all := p.Volumes()
	i := slices.IndexFunc(all, func(v pool.Info) bool { return v.Name == name })
	if i < 0 {
		return v1.Volume{}, fault.New(fault.NotFound, pool.ErrAbsent.Error()+": "+full, "look at the list of volumes")
	}
	return m.describe(full, all[i], m.node.VMs.VolumeUsers()), nil
}

// Open gives a volume as a disk. It is in use until that is closed.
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

// Create makes an empty thin volume.
func (m *Manager) Create(full string, size uint64) error {
	return m.change(full, nil, func(p storage.Store, name string) error { return p.Create(name, size) })
}

// Resize changes a volume's size. A shrink leaves a copy in the trash.
func (m *Manager) Resize(full string, size uint64, pre version.Precondition) error {
	return m.change(full, pre, func(p storage.Store, name string) error { return p.ResizeKeeping(name, size) })
}

// Delete moves a volume to the trash.
func (m *Manager) Delete(full string, pre version.Precondition) error {
	return m.change(full, pre, storage.Store.MoveToTrash)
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

// changed gives a volume a new version, and publishes the event.
func (m *Manager) changed(full string) {
	m.mu.Lock()
	m.generations[full]++
	m.mu.Unlock()
	m.events.Changed("volumes")
}

func (m *Manager) generation(full string) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.generations[full]
}

// vacant fails if the name of a new volume is taken, or its pool is unusable.
func (m *Manager) vacant(full string) error {
	p, name, err := m.node.Pools.Volume(full)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == name }) {
		return fault.New(fault.Conflict, pool.ErrExists.Error()+": "+log.Printable(full), "choose another name, or delete the volume first")
	}
	return nil
}
