package migration

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/internal/vmid"
	"ringo/node/snapshot"
	"ringo/node/storage/chain"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/relocate"
)

// plan lists what the source will send. Building it is the source's part of the precheck.
type plan struct {
	*Env
	vm            *vm.VM
	now, latest   *bundle.VM
	sharesStorage bool
	mapper        mapper

	hello       migrate.Hello
	manifest    manifest
	checkpoints []snapshot.Checkpoint // of manifest.Snapshots
	mark        vmid.Identity
	found       findings
	open        map[string]block.Disk // the volumes that the VM does not write to
}

func (m *Manager) plan(ctx context.Context, v *vm.VM, o *Options) (*plan, error) {
	if !o.Check {
		if err := v.AwaitMemory(ctx); err != nil {
			return nil, err
		}
	}
	if !v.IsHA() {
		v.ApplyPending()
	}
	p := &plan{
		Env: &m.env, vm: v, now: v.Definition(), latest: v.Latest(), sharesStorage: o.SharesStorage || v.IsHA(), open: map[string]block.Disk{},
		mapper: mapper{o.Pools, o.Networks, o.VLANNetworks, m.env.Pools, map[[2]string]bool{}},
	}
	if v.IsHA() {
		p.latest = p.now // the cluster tells the destination
	}
	state := v.Machine().State()
	switch pci, usb := slices.Concat(p.now.PCI, p.latest.PCI), slices.Concat(p.now.USB, p.latest.USB); {
	case len(pci) > 0:
		return nil, migrate.PrecheckError{fmt.Sprintf("it has the PCI device %s of this machine, and %v", pci[0].Device, vm.ErrAssigned)}
	case len(usb) > 0:
		return nil, migrate.PrecheckError{fmt.Sprintf("it has the USB device %v of this machine, and %v", usb[0], vm.ErrAssignedUSB)}
	case state == hv.StateCrashed && !v.IsHA():
		return nil, migrate.PrecheckError{"it has crashed; stop it first"}
	case v.IsHA() && len(o.Pools)+len(o.Networks) > 0:
		return nil, migrate.PrecheckError{"an HA VM has the same pools and networks on all nodes"}
	}
	if err := v.CheckWhole(); err != nil {
		return nil, migrate.PrecheckError(problemsOf(err))
	}
	p.hello = migrate.Hello{
		ID: rand.Text(), From: m.env.Config.Node().Name, VM: p.now.Name, Disks: map[int]uint64{}, Files: map[string]string{}, Stopped: !vm.IsOn(state) && !v.IsHA(),
	}
	if key := v.Key(); key != p.now.Name {
		p.hello.Key = key
	}
	p.hello.Firewall = m.env.Config.Bundle().TagGroupsOf(p.now)
	p.hello.PostCopy = o.AllowPostCopy && !p.hello.Stopped
	if err := p.describeMachine(); err != nil {
		return nil, err
	}
	if !v.IsHA() {
		p.manifest.Stored = o.KeepStored && p.Config.Store().Device() != ""
		if err := v.CheckNotTaken(); err != nil {
			return nil, migrate.PrecheckError(problemsOf(err))
		}
		if why := p.Config.WouldReturn(v.Name()); why != "" {
			p.found.add("%s", why)
		}
		if err := p.describeSnapshots(); err != nil {
			return nil, err
		}
	}
	p.describeDisks()
	if !o.Decrypt {
		p.describeEncryption()
	}
	if p.found = slices.Concat(p.found, m.describeMedia(&p.hello, p.now), p.mapper.unused()); len(p.found) > 0 {
		return nil, migrate.PrecheckError(slices.Compact(p.found))
	}
	return p, p.finishHello()
}

// describeMachine describes the definitions, and the CPU of a VM that is on.
func (p *plan) describeMachine() error {
	if !p.hello.Stopped {
		p.hello.Uptime = p.vm.Status().Uptime
		traits, err := p.vm.Machine().Traits()
		if err == nil {
			p.hello.Machine, err = json.Marshal(traits)
		}
		if err != nil {
			return err
		}
	}
	text, err := p.VMs.TextInEffect(p.vm)
	if err == nil {
		p.hello.Definition, err = p.mapper.definition(text)
	}
	if err == nil && p.latest != p.now {
		if text, _, err = p.VMs.Text(p.now.Name); err == nil {
			p.manifest.Pending, err = p.mapper.definition(text)
		}
	}
	for _, name := range slices.Concat(p.now.Files(), p.latest.Files()) {
		p.hello.Files[name], _ = p.Config.FileChecksum(name)
	}
	return err
}

func (p *plan) isLocal(volume string) bool { return volume != "" && p.Pools.ClusterPool(volume) == nil }

func (p *plan) describeSnapshots() error {
	name := p.now.Name
	all, err := p.Snapshots.Checkpoints(name)
	if err != nil {
		return err
	}
	identity := p.vm.Identity()
	p.mark = identity.Mark(name)
	if p.vm.ID() != "" {
		p.manifest.Identity = identity
	}
	if withBases, _ := p.Snapshots.List(name); len(withBases) > 0 {
		p.manifest.Mark = &p.mark
	}
	for _, c := range all {
		if err := c.Check(name); err != nil {
			p.found.add("%v", err)
			continue
		}
		a := c.About
		s := movingSnapshot{
			Snapshot: c.Snapshot, Pool: snapshot.PoolOf(p.mapper.volume(c.Volume)), Size: c.Size, Volumes: map[string]string{},
			From: c.Volume, Bytes: c.Used, Label: c.Label,
		}
		var invalid error
		if s.Definition, invalid = p.mapper.definition([]byte(a.Definition)); invalid != nil {
			return fmt.Errorf("VM %s: snapshot %s: %w", name, c.Label.Name, invalid)
		}
		_, invalid = p.VMs.Validate(name, []byte(a.Definition))
		if s.Usable = invalid == nil; s.Usable && a.Memory > 0 {
			s.Files = maps.Clone(a.Files)
			maps.DeleteFunc(s.Files, func(file, sum string) bool {
				own, _ := p.Config.FileChecksum(file)
				return own != sum
			})
		}
		recognized, shared := identity != "", !p.isLocal(c.Volume)
		for volume, part := range a.Volumes {
			s.Volumes[p.mapper.volume(volume)] = p.mapper.volume(part)
			recognized, shared = recognized || slices.Contains(p.latest.Volumes(), volume), shared || !p.isLocal(volume)
		}
		if shared && !p.sharesStorage {
			p.found.add("its snapshot %s is on a cluster pool, with which it migrates only within its cluster, and once the upgrade is final", c.Label.Name)
		}
		s.Stays = !p.isLocal(c.Volume) && recognized && s.Definition == a.Definition
		if err := p.Snapshots.CheckUnread(name, c.Snapshot); err != nil && !s.Stays { // it could not be deleted here afterwards
			return err
		}
		if c.Snapshot == v1.SavedState && !p.isLocal(c.Volume) && !s.Stays { // its checkpoint cannot have another name
			p.found.add("it is hibernated, and its saved state on the cluster pool %s cannot be adapted to the other node; start it first", s.Pool)
		}
		p.checkpoints = append(p.checkpoints, c)
		p.manifest.Snapshots = append(p.manifest.Snapshots, s)
		p.manifest.Relabel = !p.sharesStorage
	}
	return nil
}

// describeDisks lists the disks of both definitions, and the volumes that only snapshots have.
func (p *plan) describeDisks() {
	for _, d := range slices.Compact([]*bundle.VM{p.now, p.latest}) {
		for i, k := range d.Disks {
			live := d == p.now && !p.hello.Stopped && !k.ReadOnly
			switch {
			case k.Device != "":
				p.found.add("its disk %d is %s of this machine; move that disk to a pool first", i, k.Device)
			case p.VMs.InClusterPool(k) && k.ReadOnly:
			case p.VMs.IsShared(k) && p.sharesStorage:
				p.hello.SharedImages = p.hello.SharedImages || vm.IsSharedImage(k)
			case p.VMs.IsShared(k):
				p.found.add("its disk %d is %s on shared storage, with which it migrates only within its cluster, and once the upgrade is final", i, k.Volume+k.SAN)
			case k.Volume != "" && k.Format == bundle.FormatQcow2 && d == p.now && !p.hello.Stopped:
				p.found.add("its disk %d is a qcow2 image on a volume; shut the VM down, or convert the disk with: ringoctl vm move-disk", i)
			case k.Volume != "":
				p.addVolume(k.Volume, live)
				if live {
					p.hello.Disks[i] = p.vm.Backends().DiskSize(i)
				}
			case d == p.now && !k.ReadOnly:
				p.hello.Disks[i] = p.vm.Backends().DiskSize(i)
			}
		}
	}
	for _, c := range p.checkpoints {
		for _, volume := range slices.Sorted(maps.Keys(c.About.Volumes)) {
			if p.isLocal(volume) {
				p.addVolume(volume, false)
			}
		}
	}
}

func (p *plan) addVolume(from string, live bool) {
	to := p.mapper.volume(from)
	if other := p.manifest.volume(to); other != nil {
		if other.From != from {
			p.found.add("its volumes %s and %s would both be %s; give their pools different destinations", other.From, from, to)
		}
		return
	}
	parts := snapshot.Parts(p.checkpoints, from)
	c, err := chain.Plan(p.Pools, from, to, parts)
	if err != nil {
		p.found.add("%v", err)
		return
	}
	p.manifest.Volumes = append(p.manifest.Volumes, movingVolume{*c, live})
	isWriter := func(k bundle.Disk) bool { return k.Volume == from && !k.ReadOnly }
	if len(parts) == 0 && !slices.ContainsFunc(slices.Concat(p.now.Disks, p.latest.Disks), isWriter) {
		return // other VMs keep the original
	}
	for _, user := range p.VMs.VolumeUsers()[from] {
		if user != p.now.Name {
			p.found.add("the volume %s would go with it or its snapshots, and VM %s has that too", from, user)
		}
	}
}

func (p *plan) finishHello() (err error) {
	h, m := &p.hello, &p.manifest
	switch {
	case p.vm.IsHA():
		return nil
	case h.Stopped:
		h.Needs = "a stopped VM"
	case len(m.Encrypted) > 0:
		h.Needs = "a VM on an encrypted pool"
	case len(m.Snapshots) > 0:
		h.Needs = "a VM with snapshots"
	case m.Pending != "":
		h.Needs = "a VM with pending changes"
	case slices.ContainsFunc(m.Volumes, func(v movingVolume) bool { return !v.Live }):
		h.Needs = "a VM with a read-only volume"
	}
	h.Manifest, err = json.Marshal(m)
	return err
}

// disks returns the indices of the disks that are sent in the pre-copy rounds.
func (p *plan) disks() []int { return slices.Sorted(maps.Keys(p.hello.Disks)) }

// leaving returns the volumes that are deleted here after the commit.
func (p *plan) leaving() (volumes []string) {
	for _, v := range p.manifest.Volumes {
		for _, l := range v.Layers() {
			volumes = append(volumes, l.From)
		}
	}
	for _, s := range p.manifest.Snapshots {
		if p.isLocal(s.From) {
			volumes = append(volumes, s.From)
		}
	}
	return volumes
}

// lock opens the volumes that the VM does not have open, so that nobody changes them until unlock. The VM's job already
// prevents new snapshots.
func (p *plan) lock() error {
	if p.vm.IsHA() {
		return nil
	}
	now, err := p.Snapshots.Checkpoints(p.now.Name)
	if err == nil && !slices.EqualFunc(now, p.checkpoints, func(a, b snapshot.Checkpoint) bool { return a.Volume == b.Volume }) {
		err = errcode.Conflict.Errorf("VM %s: its snapshots have changed while its migration began; try again", p.now.Name)
	}
	if err != nil {
		return err
	}
	for _, v := range p.manifest.Volumes {
		i := slices.IndexFunc(p.now.Disks, func(k bundle.Disk) bool { return k.Volume == v.From })
		if v.Live {
			continue
		} else if i >= 0 && !p.hello.Stopped {
			p.open[v.From] = block.NewHandle(p.vm.Backends().Disk(i), true, nil)
			continue
		}
		store, name, err := p.Pools.Volume(v.From)
		if err != nil {
			return err
		}
		d, err := store.Volume(name)
		if err != nil {
			return fmt.Errorf("VM %s: volume %s: %w", p.now.Name, v.From, err)
		}
		p.open[v.From] = d
	}
	return nil
}

func (p *plan) unlock() {
	for _, d := range p.open {
		_ = d.Close() // it was only read
	}
	clear(p.open)
}

// checkSizes fails if a volume was resized since it was described.
func (p *plan) checkSizes() (err error) {
	for _, v := range p.manifest.Volumes {
		if d := p.open[v.From]; d != nil && d.Info().Size != v.Size {
			err = errors.Join(err, errcode.Conflict.Errorf("volume %s was resized during the migration; try again", v.From))
		}
	}
	return err
}

// parts returns the unchanging data in the manifest's order, and an estimate of its size.
func (p *plan) parts() (all []migrate.Part, bytes uint64) {
	add := func(n uint64, part migrate.Part) { all, bytes = append(all, part), bytes+n }
	for i, s := range p.manifest.Snapshots {
		if !s.Stays {
			add(s.Bytes, func(ctx context.Context, to migrate.Sink) error {
				return p.Snapshots.SendWithMark(ctx, &p.checkpoints[i], p.mark, to)
			})
		}
	}
	for _, v := range p.manifest.Volumes {
		for i, l := range v.History {
			add(l.Bytes, func(ctx context.Context, to migrate.Sink) error { return v.Send(ctx, p.Pools, i, to) })
		}
		if !v.Live {
			add(v.Bytes, func(ctx context.Context, to migrate.Sink) error {
				return relocate.Send(ctx, p.open[v.From], 0, v.Size, to)
			})
		}
	}
	return all, bytes
}

// dropSplitBases deletes the bases of backups that lie partly on cluster pools, since neither node could
// delete all of one afterwards. The clean-up of the source deletes those that are local.
func (p *plan) dropSplitBases() {
	p.Snapshots.DeleteBases(p.now.Name, func(volumes []string) bool {
		return slices.ContainsFunc(volumes, p.isLocal) && slices.ContainsFunc(volumes, func(v string) bool { return !p.isLocal(v) })
	})
}
