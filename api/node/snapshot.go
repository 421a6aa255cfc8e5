package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// ErrNoSnapshot says that a VM has no snapshot of that name.
var ErrNoSnapshot = errors.New("there is no such snapshot")

// ending is that of the name of the volume that holds a VM's snapshot: VM@SNAPSHOT+vm. The snapshots
// of its disks are called VOLUME@SNAPSHOT.
const ending = "+vm"

// Snapshot is what a VM was at some time.
type Snapshot struct {
	Name    string
	Made    time.Time
	Memory  bool   // the VM was on, and goes on from there
	Takes   uint64 // bytes, without those that its disks share with the snapshots of them
	volume  string // POOL/NAME
	foreign bool   // of an earlier VM of the same name
}

// snapshots remembers what the volumes hold, so that a list opens none twice.
type snapshots struct {
	mu    oplock.Mutex
	known map[string]*checkpoint.About
}

// Snapshots lists those of a VM, the oldest first.
func (n *Node) Snapshots(vm string) ([]Snapshot, error) {
	all, err := n.snapshotsByName(vm)
	return slices.DeleteFunc(all, func(s Snapshot) bool { return s.foreign }), err
}

// foreignSnapshot is the error about a snapshot of an earlier VM of the same name.
func foreignSnapshot(vm, name string) error {
	return fmt.Errorf("VM %[1]s: %[3]w: %[2]q belongs to an earlier VM of this name; delete it with: ringoctl snapshot delete %[1]s %[2]s; "+
		"or give this VM all such snapshots with: ringoctl snapshot adopt %[1]s", vm, name, ErrInUse)
}

// snapshotsByName lists the snapshots of all VMs that have had a name.
func (n *Node) snapshotsByName(vm string) ([]Snapshot, error) {
	if _, err := n.VM(vm); err != nil {
		return nil, err
	}
	var all []Snapshot
	id := n.identity(vm)
	for _, p := range n.Pools() {
		open, err := p.Use()
		if err != nil {
			continue
		}
		for _, v := range open.Volumes() {
			if name, ok := snapshotName(vm, v); ok {
				s := Snapshot{Name: name, Takes: v.Used, volume: p.Name + "/" + v.Name}
				if a, err := n.about(open, s.volume, v.Name); err == nil {
					s.Made, s.Memory, s.foreign = a.Made, a.Memory > 0, id != "" && a.Identity != id
				} else {
					s.foreign = id != "" // whose it is cannot be read
				}
				all = append(all, s)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return a.Made.Compare(b.Made) })
	return all, nil
}

// about reads what a volume holds, once.
func (n *Node) about(p *pool.Pool, full, volume string) (*checkpoint.About, error) {
	n.kept.mu.Lock()
	defer n.kept.mu.Unlock()
	if a := n.kept.known[full]; a != nil {
		return a, nil
	}
	d, err := p.Volume(volume)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	f, err := checkpoint.Open(d)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", full, err)
	}
	n.kept.remember(full, &f.About)
	return &f.About, nil
}

// remember notes what a volume holds, or with nil that it is gone. The lock is held.
func (s *snapshots) remember(full string, a *checkpoint.About) {
	if s.known == nil {
		s.known = map[string]*checkpoint.About{}
	}
	if s.known[full] = a; a == nil {
		delete(s.known, full)
	}
}

// snapshot finds one of a VM's, or of an earlier VM of its name.
func (n *Node) snapshot(vm, name string) (*Snapshot, error) {
	all, err := n.snapshotsByName(vm)
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range all {
		if all[i].Name == name {
			return &all[i], nil
		}
		if !all[i].foreign {
			names = append(names, all[i].Name)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("VM %s: %w: it has none", vm, ErrNoSnapshot)
	}
	return nil, fmt.Errorf("VM %s: %w: %q; there are: %s", vm, ErrNoSnapshot, name, strings.Join(names, ", "))
}

// DeleteSnapshot forgets what a VM was, with the snapshots of its disks.
func (n *Node) DeleteSnapshot(vm, name string) error {
	s, err := n.snapshot(vm, name)
	if err != nil {
		return err
	}
	p, volume, err := n.Volume(s.volume)
	if err != nil {
		return err
	}
	about, err := n.about(p, s.volume, volume)
	if err == nil {
		err = n.deleteVolumes(slices.Collect(maps.Values(about.Volumes)))
	}
	if err != nil && !errors.Is(err, checkpoint.ErrDamaged) {
		return err
	}
	n.kept.mu.Lock()
	n.kept.remember(s.volume, nil)
	n.kept.mu.Unlock()
	return p.Delete(volume)
}

// SnapshotOptions say what is kept of a VM.
type SnapshotOptions struct {
	DisksOnly bool // not its memory: it starts anew from there, as after a power cut
	// Progress gets the bytes that were kept so far.
	Progress func(n uint64)
}

// keeping is a snapshot that is made.
type keeping struct {
	vm    *VM
	about checkpoint.About
	pairs map[*pool.Pool][]pool.Pair
	ram   []int // disks that lie in memory
	o     SnapshotOptions
	made  bool // the snapshots of the volumes are there
}

// TakeSnapshot keeps what a VM is now. One that runs stands still for a moment.
func (n *Node) TakeSnapshot(ctx context.Context, vm, name string, o SnapshotOptions) error {
	v, err := n.VM(vm)
	if err != nil {
		return err
	}
	if s, err := n.snapshot(vm, name); err == nil && s.foreign {
		return foreignSnapshot(vm, name)
	}
	k, home, err := v.keep(name, o)
	if err != nil {
		return err
	}
	volume := vm + "@" + name + ending
	open, err := home.Use()
	if err != nil {
		return err
	}
	if s := v.machine().State(); s != hv.StateRunning && s != hv.StatePaused {
		err = k.off(open, volume)
	} else {
		err = k.on(ctx, open, volume)
	}
	if err != nil {
		return fmt.Errorf("snapshot %s of VM %s: %w", name, vm, err)
	}
	n.kept.mu.Lock()
	n.kept.remember(home.Name+"/"+volume, nil) // of one that was deleted as a volume
	n.kept.mu.Unlock()
	v.logf(LevelInfo, "VM %s: snapshot %s was made", vm, name)
	return nil
}

// keep finds out what is to be kept, and in which pool.
func (v *VM) keep(name string, o SnapshotOptions) (*keeping, *Pool, error) {
	n, d := v.node, v.def()
	if len(name) == 0 || len(v.Name())+len(name) > 58 || strings.ContainsAny(name, "@+/") {
		return nil, nil, fmt.Errorf("%q cannot name a snapshot: take letters, digits, dots and dashes, at most %d", name, max(58-len(v.Name()), 0))
	}
	text, _, err := n.VMText(v.Name())
	if err != nil {
		return nil, nil, err
	}
	k := &keeping{vm: v, o: o, pairs: map[*pool.Pool][]pool.Pair{}, about: checkpoint.About{
		VM: v.Name(), Identity: n.identity(v.Name()), Made: time.Now(), Definition: string(text), Files: map[string]string{}, Volumes: map[string]string{}, Disks: map[int]uint64{},
	}}
	for _, f := range d.Files() {
		data, _ := n.Bundle().File(f)
		k.about.Files[f] = checksum(data)
	}
	var home *Pool
	for i := range d.Disks {
		x := &d.Disks[i]
		switch {
		case x.ReadOnly:
		case x.Device != "":
			return nil, nil, d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a disk of the machine, of which there are no snapshots; take a volume", x.Device)
		case x.SAN != "":
			return nil, nil, d.Problem(fmt.Sprintf("disks[%d]", i), bundle.ErrValue, "%s is a unit of a SAN, of which this node makes no snapshots; take a volume", x.SAN)
		case x.Volume != "":
			p, volume, err := n.Volume(x.Volume)
			if err != nil {
				return nil, nil, err
			}
			k.pairs[p] = append(k.pairs[p], pool.Pair{Volume: volume, Snapshot: volume + "@" + name})
			k.about.Volumes[x.Volume] = x.Volume + "@" + name
			if home == nil {
				in, _, _ := strings.Cut(x.Volume, "/")
				home, _ = n.Pool(in) // it was found just now
			}
		default:
			k.ram = append(k.ram, i)
			k.about.Disks[i] = v.diskSize(i)
		}
	}
	if all := n.Pools(); home == nil && len(all) > 0 {
		home = all[0]
	}
	if home == nil {
		return nil, nil, fmt.Errorf("VM %s: %w: a snapshot lies in one; name a disk for it in ringo.yaml: pools", v.Name(), ErrNoPool)
	}
	return k, home, nil
}

// off keeps a VM that is off: its definition and its disks.
func (k *keeping) off(p *pool.Pool, volume string) error {
	if err := k.vm.rest(); err != nil {
		return err
	}
	defer k.vm.free()
	k.about.Disks = nil
	return k.write(p, volume, func(f *checkpoint.File) ([]byte, error) {
		captures, err := k.capture()
		return nil, k.commit(captures, err)
	})
}

// on keeps a VM that is on. Its memory is copied while it runs, until little is left.
func (k *keeping) on(ctx context.Context, p *pool.Pool, volume string) error {
	v := k.vm
	if err := v.operate(func() error { return v.travel(true) }); err != nil {
		return err
	}
	defer func() { _ = v.travel(false) }()
	var ram []int
	if k.o.DisksOnly {
		k.about.Disks = nil
	} else {
		k.about.Memory, ram = v.def().Memory, k.ram
	}
	d, err := v.machine().Depart(ram)
	if err != nil {
		return err
	}
	stay := sync.OnceValue(func() error { return v.operate(d.Stay) })
	err = k.write(p, volume, func(f *checkpoint.File) ([]byte, error) {
		if err := k.copy(ctx, d, f); err != nil {
			return nil, err
		}
		begin := time.Now()
		if err := v.operate(func() error { return d.Freeze(ctx) }); err != nil {
			return nil, err
		}
		f.Ran = d.Ran()
		var state []byte
		var err error
		if !k.o.DisksOnly {
			if _, err = d.Copy(f); err == nil {
				state, err = d.State()
			}
		}
		var captures map[*pool.Pool]*pool.Capture
		if err == nil {
			captures, err = k.capture()
		}
		err = errors.Join(err, stay())
		v.logf(LevelInfo, "VM %s: stood still for %v for its snapshot", v.Name(), time.Since(begin).Round(100*time.Microsecond))
		return state, k.commit(captures, err)
	})
	return errors.Join(err, stay())
}

// little is what may be left when the VM is stopped for the rest.
const little = 8 << 20

// copy writes the memory of a VM that runs, in rounds, until little is left or a round has
// not brought it nearer.
func (k *keeping) copy(ctx context.Context, d *hv.Departure, f *checkpoint.File) error {
	if k.o.DisksOnly {
		return nil
	}
	sum := uint64(0)
	for last := ^uint64(0); ; {
		n, err := d.Copy(f)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		sum += n
		k.o.Progress(sum)
		if n <= little || n > last/2 {
			return nil
		}
		last = n
	}
}

// write makes the volume that says what the VM was.
func (k *keeping) write(p *pool.Pool, volume string, fill func(*checkpoint.File) ([]byte, error)) error {
	err := p.Keep(volume, k.about.Size(), func(d block.Disk) error {
		f := checkpoint.New(d, k.about)
		state, err := fill(f)
		if err != nil {
			return err
		}
		return f.Finish(state)
	})
	if err != nil && k.made {
		err = errors.Join(err, k.vm.node.deleteVolumes(slices.Collect(maps.Values(k.about.Volumes))))
	}
	return err
}

// capture fixes the content of the VM's volumes while nobody writes to them. Also after an error
// its result goes to commit.
func (k *keeping) capture() (map[*pool.Pool]*pool.Capture, error) {
	captures := map[*pool.Pool]*pool.Capture{}
	for p, list := range k.pairs {
		c, err := p.Capture(list...)
		if err != nil {
			return captures, err
		}
		captures[p] = c
	}
	return captures, nil
}

// commit makes the snapshots of all captures, or of none if there is an error. The VM may run.
func (k *keeping) commit(captures map[*pool.Pool]*pool.Capture, err error) error {
	var made []*pool.Pool
	for p, c := range captures {
		if err != nil {
			c.Drop()
		} else if err = c.Commit(); err == nil {
			made = append(made, p)
		}
	}
	if err != nil {
		for _, p := range made {
			for _, x := range k.pairs[p] {
				err = errors.Join(err, p.Delete(x.Snapshot))
			}
		}
		return err
	}
	k.made = true
	return nil
}
