package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// Options configures Take.
type Options struct {
	DisksOnly bool // without memory: after a revert the VM boots as after a power cut
	Notes     string
	// Progress gets the bytes that were written so far.
	Progress func(n uint64)
	Quota    *Quota // nil for an administrator, and for the node itself
	// Keep is the time after which the node deletes it; 0: it stays.
	Keep time.Duration

	own       bool  // the name is generated, not the user's
	hibernate bool  // the VM is powered off instead of resumed
	whole     bool  // it has the volumes with snapshot: false too
	frozen    *bool // if not nil, is set when the guest's agent has frozen the file systems
}

// taking is a snapshot in progress.
type taking struct {
	manager  *Manager
	vm       *vm.VM
	options  Options
	planned  *bundle.VM // the definition that plan has seen
	about    checkpoint.About
	pairs    map[storage.Store][]pool.Pair
	ramDisks []int
	captures map[storage.Store]storage.Capture
	home     storage.NamedStore // of the checkpoint
}

// Take makes a snapshot. A running VM is paused for a moment.
func (m *Manager) Take(ctx context.Context, vmName, name string, o Options) error {
	v, end, err := m.env.VMs.Visit(vmName)
	if err != nil {
		return err
	}
	err = m.take(ctx, v, name, o)
	if errors.Is(err, vm.ErrRunning) { // it was planned for a stopped VM, which has started before anything was written
		err = m.take(ctx, v, name, o)
	}
	if started := end(); err == nil && started != nil {
		return errors.Join(started, m.Delete(vmName, name))
	}
	return err
}

func (m *Manager) take(ctx context.Context, v *vm.VM, name string, o Options) error {
	vmName := v.Name()
	defer m.jobs.begin(vmName)()
	if err := cmp.Or(checkMemory(v, o.DisksOnly), m.checkFree(vmName, name)); err != nil {
		return err
	}
	v.ApplyPending()
	t := &taking{manager: m, vm: v, options: o, pairs: map[storage.Store][]pool.Pair{}}
	home, err := t.plan(name)
	if err != nil {
		return err
	}
	if err := m.env.Pools.CheckRoom(append(slices.Collect(maps.Keys(t.about.Volumes)), home.Name)); err != nil {
		return fmt.Errorf("snapshot %s of VM %s: %w", name, vmName, err)
	}
	t.home = m.homeFor(*home, slices.Collect(maps.Keys(t.about.Volumes)))
	t.home = m.embedding(t.home, t.planned, &t.about)
	if o.hibernate {
		if err := t.checkHibernation(); err != nil {
			return err
		}
	}
	p, err := o.Quota.limit(t, &t.home)
	if err != nil {
		return fmt.Errorf("snapshot %s of VM %s: %w", name, vmName, err)
	}
	volume := checkpointName(vmName, name)
	if vm.IsOn(v.Machine().State()) || o.hibernate {
		err = t.live(ctx, p, volume)
	} else {
		err = t.stopped(p, volume)
	}
	if err != nil {
		return fmt.Errorf("snapshot %s of VM %s: %w", name, vmName, err)
	}
	v.Log().Logf(log.LevelInfo, "VM %s: snapshot %s was made", vmName, name)
	return nil
}

// plan lists what the snapshot holds, and chooses the pool for its checkpoint.
func (t *taking) plan(name string) (home *storage.NamedStore, err error) {
	env, d := &t.manager.env, t.vm.Definition()
	t.planned = d
	if !t.options.own || !isBackup(name) { // an export abbreviates names, and reads disks without snapshots itself
		if err = cmp.Or(checkName(name, maxNameOf(d), t.options.own), checkDisks(d)); err != nil {
			return nil, err
		}
	}
	text, err := env.VMs.TextInEffect(t.vm)
	if err != nil {
		return nil, err
	}
	identity, err := env.VMs.Identity(d.Name)
	if err != nil {
		return nil, err
	}
	t.about = checkpoint.About{
		VM: d.Name, Identity: string(identity), Made: time.Now(), Definition: string(text), Notes: t.options.Notes,
		Files: map[string]string{}, Volumes: map[string]string{}, Disks: map[int]uint64{},
	}
	if id := identity.ID(); id != "" {
		t.about.Identity, t.about.IsID = string(id), true
	}
	if t.options.Keep > 0 {
		t.about.Expires = t.about.Made.Add(t.options.Keep)
	}
	for _, f := range d.Files() {
		t.about.Files[f], _ = env.Config.FileChecksum(f)
	}
	for i := range d.Disks {
		switch x := &d.Disks[i]; {
		case x.ReadOnly, isBackup(name) && env.Pools.IsSealed(x.Volume):
		case x.NoSnapshot && !t.options.whole && !isBackup(name):
			t.about.LeftOut = append(t.about.LeftOut, fmt.Sprintf("disk %d, %s", i, x.Source()))
		case x.NeedsPowerOff():
		case x.Volume != "":
			p, volume, err := env.Pools.Volume(x.Volume)
			if err != nil {
				return nil, err
			}
			in, _, _ := strings.Cut(x.Volume, "/")
			snapshot := snapshotName(volume, name)
			if env.Pools.SlabPool(in) != nil { // it keeps the two names apart
				snapshot = volume + "@" + name
			}
			if _, exists := p.Stat(snapshot); exists {
				return nil, fmt.Errorf("VM %s: snapshot %s: volume %s/%s: %w", d.Name, name, in, snapshot, pool.ErrExists)
			}
			t.pairs[p] = append(t.pairs[p], pool.Pair{Volume: volume, Snapshot: snapshot})
			t.about.Volumes[x.Volume] = in + "/" + snapshot
			if home == nil {
				home = &storage.NamedStore{Name: in, Store: p}
			}
		default:
			t.ramDisks = append(t.ramDisks, i)
			t.about.Disks[i] = t.vm.Backends().DiskSize(i)
		}
	}
	if in := env.Pools.EncryptedPoolOf(storage.WrittenVolumes(d)); in != "" { // the checkpoint has its memory and TPM
		p, _, err := env.Pools.Volume(in + "/")
		if err != nil {
			return nil, err
		}
		home = &storage.NamedStore{Name: in, Store: p}
	}
	if all := env.Pools.Stores(); home == nil && len(all) > 0 {
		// The checkpoint of an HA VM is of more use in a pool that all nodes can read.
		shared := slices.IndexFunc(all, func(p storage.NamedStore) bool { return t.vm.IsHA() && env.Pools.ClusterPool(p.Name) != nil })
		home = &all[max(shared, 0)]
	}
	if home == nil {
		return nil, errNoPool(d.Name)
	}
	if env.Pools.ClusterPool(home.Name) != nil {
		t.about.Node = t.vm.Home()
	}
	return home, nil
}

// stopped snapshots the definition and the volumes of a stopped VM.
func (t *taking) stopped(p storage.Store, volume string) error {
	release, err := t.vm.Hold(vm.Snapshotting)
	if err != nil {
		return err
	}
	defer release()
	t.about.Disks = nil
	return t.write(p, volume, func(f *checkpoint.File) ([]byte, error) {
		var err error
		if f.NVRAM, err = t.vm.NVRAM().Get(); err != nil {
			return nil, err
		}
		return nil, t.capture()
	})
}

// live snapshots a VM that is on. It pre-copies the memory, and pauses the VM for the last round.
func (t *taking) live(ctx context.Context, p storage.Store, volume string) error {
	if len(t.about.LeftOut) > 0 { // a resumed guest would have stale caches of these disks, and damage them
		t.options.DisksOnly = true
	}
	v, disksOnly := t.vm, t.options.DisksOnly
	var ramDisks []int
	t.about.On = true
	if disksOnly {
		t.about.Disks = nil
	} else {
		t.about.Memory, ramDisks = v.Definition().Memory, t.ramDisks
		t.about.CPU, _ = json.Marshal(v.CPU()) // it cannot fail
	}
	out, err := v.StartMigration(ramDisks)
	if err != nil {
		return err
	}
	defer out.End()
	resume := sync.OnceValue(out.Resume)
	defer resume() // a dirty log that goes on would refuse every later snapshot and migration
	if v.Definition().Nested && !disksOnly {
		traits, err := v.Machine().Traits()
		if err != nil {
			return err
		}
		t.about.Nested, t.about.TSCHz = traits.Nested, traits.TSCHz
	}
	if !vm.SameDevices(t.planned, v.Definition()) {
		return fmt.Errorf("%w: a disk, NIC or vCPU was hot-plugged just now; try again", hv.ErrState)
	}
	thaw := func() {}
	defer func() { thaw() }()
	if !disksOnly {
		t.about.MemoryEnd = out.HotplugEnd()
	}
	err = t.write(p, volume, func(f *checkpoint.File) ([]byte, error) {
		err := t.precopy(ctx, out, f)
		if err != nil {
			return nil, err
		}
		size := 0
		if !disksOnly && v.HostMemory().Take(lastRound) {
			defer v.HostMemory().Give(lastRound)
			size = lastRound
		}
		last := hv.NewBuffered(f, size)
		if !t.options.hibernate {
			unfreeze, frozen := out.FreezeFileSystems(ctx)
			thaw = sync.OnceFunc(unfreeze)
			if t.options.frozen != nil {
				*t.options.frozen = frozen
			}
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		begin := time.Now()
		pausing, cancel := context.WithTimeout(ctx, pauseTimeout)
		defer cancel()
		if err := out.Suspend(pausing); err != nil {
			return nil, err
		}
		f.Ran = out.Ran()
		var state []byte
		if !disksOnly {
			if _, err = out.CopyContext(ctx, last); err == nil {
				state, err = out.State()
			}
		}
		if err == nil {
			f.NVRAM, err = v.NVRAM().Get() // in the pause: the disks may hold keys that are sealed to the TPM
		}
		if err == nil {
			err = t.capture()
		}
		if t.options.hibernate && err == nil {
			return state, last.Flush()
		}
		err = errors.Join(err, resume())
		v.Log().Logf(log.LevelInfo, "VM %s: was paused for %v for its snapshot", v.Name(), time.Since(begin).Round(100*time.Microsecond))
		thaw()
		if err == nil {
			err = last.Flush()
		}
		return state, err
	})
	if t.options.hibernate && err == nil {
		err = v.Stop()
		if !vm.IsOn(v.Machine().State()) {
			return nil // its state is saved, whoever has stopped it
		}
	}
	return errors.Join(err, resume())
}

// pauseTimeout is how long the vCPUs stand still for devices that wait for a disk or for swap.
const pauseTimeout = 30 * time.Second

// lastRound is how much dirty memory may be left when the VM is paused. So much of the last round
// is buffered, and written to the pool when the VM runs again.
const lastRound = 8 << 20

// precopy writes the memory of a running VM in rounds, until one is small or has not halved.
func (t *taking) precopy(ctx context.Context, out *vm.Outgoing, f *checkpoint.File) error {
	if t.options.DisksOnly {
		return nil
	}
	sum := uint64(0)
	for last := ^uint64(0); ; {
		n, err := out.CopyContext(ctx, f)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		sum += n
		t.options.Progress(sum)
		if n <= lastRound || n > last/2 {
			return nil
		}
		last = n
	}
}
