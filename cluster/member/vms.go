package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/config/settings"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// Endpoints returns this node's addresses.
func (m *Member) Endpoints() state.Endpoints { return m.c.Endpoints() }

// Self is the node's name in the cluster.
func (m *Member) Self() string { return m.c.Keys.Name }

// VM returns a copy of the HA VM with a name or a selector, or nil.
func (m *Member) VM(name string) *state.VM {
	return m.copyOf(func(st *state.State) *state.VM { return st.Named(name) })
}

// record returns a copy of the HA VM with a key, or nil.
func (m *Member) record(key string) *state.VM {
	return m.copyOf(func(st *state.State) *state.VM { return st.VMs[key] })
}

func (m *Member) copyOf(find func(*state.State) *state.VM) *state.VM {
	vm, _ := Read(m, func(v agent.View) *state.VM { return clone(find(v.State)) })
	return vm
}

// clone returns a shallow copy of a record of the cluster's state, which may be nil.
func clone[T any](record *T) *T {
	if record == nil {
		return nil
	}
	return new(*record)
}

// catchUpTimeout is how long a read waits for the leader.
const catchUpTimeout = time.Second

// CatchUp waits until this node has every change that any member has confirmed. It fails promptly with
// core.ErrNoQuorum if that cannot be known, and with ErrNoCluster outside a cluster.
func (m *Member) CatchUp(ctx context.Context) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if s.agent.CatchUp(ctx) != nil {
		return core.ErrNoQuorum
	}
	return nil
}

// find returns a VM's record, or an error if there is no such VM.
func (m *Member) find(name string) (*state.VM, error) {
	if v := m.VM(name); v != nil {
		return v, nil
	}
	err := m.CatchUp(context.Background())
	switch v := m.VM(name); {
	case v != nil:
		return v, nil
	case errors.Is(err, ErrNoCluster):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: VM %q; %v", state.ErrNotFound, name, err)
	}
	return nil, fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
}

// Define adds an HA VM or changes its definition. A new VM without an identity gets a new one.
func (m *Member) Define(ctx context.Context, v state.VM) error {
	if v.Version == 0 && v.Identity == "" && m.HasIDs() {
		v.Identity = vmid.New().Identity()
	}
	return m.define(ctx, v, state.Change{}, v.Name)
}

// Adopt adds an HA VM that has existed in another cluster. If it has no ID yet, it claims the snapshots of its name.
func (m *Member) Adopt(ctx context.Context, v state.VM) error {
	return m.define(ctx, v, state.Change{}, v.Name)
}

// define validates a VM, and proposes it in change, which may have InEpoch or Receipt set. The VM may use the disks of
// the VM named replaces.
func (m *Member) define(ctx context.Context, v state.VM, change state.Change, replaces string) error {
	d, err := m.validate(&v, replaces)
	if err != nil {
		return err
	}
	if err := m.identify(&v, d); err != nil {
		return err
	}
	if last := m.record(v.Key()); last == nil || last.Site != v.Site {
		if err := m.checkSite(v.Site); err != nil {
			return err
		}
	}
	if v.Version > 0 {
		v.NVRAM = state.NVRAM{} // it keeps what it has
	} else {
		m.claimNVRAM(&v)
	}
	s, last := m.session(), m.record(v.Key())
	if s == nil {
		return ErrNoCluster
	}
	if err := s.checkRules(&v, cmp.Or(last, m.VM(replaces), &state.VM{})); err != nil {
		return err
	}
	if v.NVRAM.Content, err = m.c.Node.Pools.SealNVRAM(v.NVRAM.Content, WrittenVolumes(v.Definition)); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name, err)
	}
	if v.NVRAM.Volume != 0 {
		if err := s.require(since(release.Level03), "keeps no NVRAM on volumes"); err != nil {
			return fmt.Errorf("VM %s: %w", v.Name, err)
		}
	}
	if err := cmp.Or(s.requireTPM(v.Name, v.NVRAM.Content), s.requireKeys(v.Name, cmp.Or(last, m.VM(replaces)), []byte(v.Definition))); err != nil {
		return err
	}
	err = s.admit(v.Key(), v.Name, redefined(&v), func(among uint64) error {
		change := change
		change.Define, change.Among = &v, among
		s.makeRoomFor(&change)
		if gains := d.HasChipset() && (last == nil || last.DeviceMemory == 0); !gains && len(v.NVRAM.Content) == 0 {
			return s.agent.Propose(ctx, change)
		}
		if err := s.proposeNVRAM(ctx, v.NVRAM.Content, change); err != nil {
			return fmt.Errorf("VM %s, which has UEFI variables or other NVRAM: %w", v.Name, err)
		}
		return nil
	})
	switch {
	case err == nil:
		s.latest(func() *state.VM { return m.record(v.Key()) })
	case !errors.Is(err, state.ErrStale) && !errors.Is(err, state.ErrExists) && !errors.Is(err, state.ErrInUse) && !errors.Is(err, state.ErrFull) && !errors.Is(err, ErrEarlierVersion) && !errors.Is(err, ErrFailoverCapacity):
		err = vm.InDoubt(err)
	}
	return err
}

// amendTimeout is how long the cluster may take to commit an Amend.
const amendTimeout = 10 * time.Second

// Amend implements vm.Cluster.
func (s *session) Amend(key string, change func([]byte) ([]byte, error)) error {
	return s.amend(key, 0, change)
}

// AmendOwned implements vm.Cluster.
func (s *session) AmendOwned(key string, change func([]byte) ([]byte, error)) error {
	epoch, _ := s.host.lease(key)
	if epoch == 0 {
		return fmt.Errorf("%w: VM %q is not on this node any more", state.ErrStale, s.host.nameOf(key))
	}
	return s.amend(key, epoch, change)
}

// Check implements vm.Cluster.
func (s *session) Check(name string, definition []byte) error {
	_, err := s.m.validate(&state.VM{Name: name, Definition: string(definition)}, name)
	return err
}

// CheckDiskMove implements vm.Cluster.
func (s *session) CheckDiskMove() error {
	return s.require(since(release.Level02), "cannot move the disk of an HA VM")
}

// WriterOf implements vm.Cluster.
func (s *session) WriterOf(lun string) string { return s.m.writerOf(lun, "") }

func (s *session) amend(key string, epoch uint64, change func([]byte) ([]byte, error)) error {
	v := s.latest(func() *state.VM { return s.m.record(key) })
	if v == nil {
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, s.host.nameOf(key))
	}
	text, err := change([]byte(v.Definition))
	if err != nil || string(text) == v.Definition {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	v.Definition = string(text)
	return s.m.define(ctx, *v, state.Change{InEpoch: epoch}, v.Name)
}

// validate checks that a VM can be an HA VM, and fills in the fields that follow from its
// definition.
func (m *Member) validate(v *state.VM, replaces string) (*bundle.VM, error) {
	d, err := m.c.Node.VMs.Validate(v.Name, []byte(v.Definition))
	if err != nil {
		return nil, err
	}
	if len(d.USB) > 0 {
		return nil, fmt.Errorf("VM %s: %w: it has the USB device %v, and a VM with an assigned USB device cannot be an HA VM", v.Name, ErrLocal, d.USB[0])
	}
	if len(d.PCI) > 0 {
		return nil, fmt.Errorf("VM %s: %w: it has the PCI device %s, and a VM with an assigned PCI device cannot be an HA VM", v.Name, ErrLocal, d.PCI[0].Device)
	}
	if settings.LineOf([]byte(v.Definition), "pci") != 0 { // members of earlier versions do not know the key
		return nil, d.Problem("pci", bundle.ErrValue, "an HA VM has no PCI devices; leave the key out")
	}
	for i := range d.Disks {
		k := &d.Disks[i]
		if k.Volume != "" && !m.c.Node.VMs.InClusterPool(*k) || k.Device != "" {
			move := remedy.MoveDisksToClusterPool.For(v.Name)
			if k.Volume == "" {
				move = remedy.MoveDiskToClusterPool.ForItem(v.Name, strconv.Itoa(i))
			}
			err := fmt.Errorf("VM %s: %w: its disk %d is %s, which only this node reaches; an HA VM has volumes of cluster pools, LUNs, RAM disks, or images of the bundle",
				v.Name, ErrLocal, i, k.Volume+k.Device)
			return nil, errcode.WithRemedy(err, move)
		}
		if k.MultiWriter {
			return nil, fmt.Errorf("VM %s: %w: its disk %d is multi-writer, and failover needs the reservation of a LUN", v.Name, ErrLocal, i)
		}
	}
	for i, c := range d.CDROMs {
		if c.Device != "" {
			return nil, fmt.Errorf("VM %s: %w: its CD drive %d has %s, which only this node reaches; eject it", v.Name, ErrLocal, i, c.Device)
		}
	}
	shared := func(volume string) bool { return m.c.Node.Pools.ClusterPool(volume) != nil }
	if names := slices.DeleteFunc(slices.Clone(d.BootVolumes()), shared); len(names) > 0 {
		return nil, fmt.Errorf("VM %s: %w: it boots from %v, which only this node reaches; put that into a cluster pool, or into the bundles of all nodes", v.Name, ErrLocal, names)
	}
	v.Volumes = slices.DeleteFunc(d.Volumes(), func(volume string) bool { return !shared(volume) })
	v.Memory, v.DeviceMemory, v.CPUs = d.Memory, d.TotalMemory()-d.Memory, d.VCPUs
	v.Nested, v.FaultTolerant, v.SecondarySite = d.Nested, d.FaultTolerant, d.SecondarySite
	v.CPUClaim = vm.CPUClaimOf(d)
	v.MemoryMin = 0
	if d.Dynamic() {
		v.MemoryMin = d.MinMemory()
	}
	for i := range d.Disks {
		switch k := &d.Disks[i]; {
		case k.ReadOnly:
		case k.SAN != "":
			if user := m.writerOf(k.SAN, replaces); user != "" {
				return nil, fmt.Errorf("VM %s: its disk %d, LUN %s, is %w by %s", v.Name, i, k.SAN, state.ErrInUse, user)
			}
		case k.Volume != "":
			has := func(x *state.VM) bool { return x.Name != replaces && slices.Contains(x.Volumes, k.Volume) }
			if user := m.firstWriter(has, nil, func(o bundle.Disk) bool { return o.Volume == k.Volume }); user != "" {
				return nil, fmt.Errorf("VM %s: its disk %d, volume %s, is %w by %s", v.Name, i, k.Volume, state.ErrInUse, user)
			}
		}
	}
	return d, m.checkFaultTolerant(d)
}

// writerOf names a writer of a LUN, under any of its names, other than the VM except. Two
// concurrent definitions both pass; the reservation then keeps the second VM off.
func (m *Member) writerOf(lun, except string) string {
	b := m.c.Node.Config.Bundle()
	_, number, ok := b.Unit(lun)
	if !ok {
		return ""
	}
	if pool := m.poolOf(lun); pool != "" {
		return "pool " + pool
	}
	same := func(other string) bool { return b.SameUnit(lun, other) }
	if p, _ := m.policy(); same(p.QuorumDisk) {
		return "the cluster as its quorum disk"
	}
	mentions := regexp.MustCompile(fmt.Sprintf(`/0*%d\b`, number))
	return m.firstWriter(func(x *state.VM) bool { return x.Name != except }, mentions, func(k bundle.Disk) bool { return same(k.SAN) })
}

// firstWriter names the first of some HA VMs that is defined to write to a disk. mentions, unless it is
// nil, saves parsing thousands of definitions.
func (m *Member) firstWriter(among func(*state.VM) bool, mentions *regexp.Regexp, is func(bundle.Disk) bool) string {
	candidates, _ := Read(m, func(v agent.View) map[string]string {
		candidates := map[string]string{}
		for _, x := range v.VMs {
			if among(x) {
				candidates[x.Name] = x.Definition
			}
		}
		return candidates
	})
	for _, name := range slices.Sorted(maps.Keys(candidates)) {
		if mentions != nil && !mentions.MatchString(candidates[name]) {
			continue
		}
		d, err := m.c.Node.VMs.Validate(name, []byte(candidates[name]))
		if err == nil && slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return !k.ReadOnly && is(k) }) {
			return "VM " + name
		}
	}
	return ""
}

// ErrLocal says that a VM cannot be an HA VM.
var ErrLocal = errcode.Conflict.New("it is bound to this node", "")

// Delete removes a stopped HA VM, if it still has the version.
func (m *Member) Delete(ctx context.Context, name string, version uint64) error {
	key := name
	if v := m.VM(name); v != nil {
		key = v.Key()
	} else if m.record(name) != nil { // the key of a VM that has had this name
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
	}
	return m.propose(ctx, state.Change{Delete: &state.Delete{VM: key, Version: version}})
}

// stopTimeout is how long a VM may take to stop.
const stopTimeout = 10 * time.Second

// SetPower sets whether a VM should run. For a stop, it waits until the VM is off.
//
// A VM that nodes have refused is turned on again, although it is on. That clears the refusals and ends their backoff.
func (m *Member) SetPower(ctx context.Context, name string, on bool) error {
	for proposed := false; ; {
		v, err := m.find(name)
		if err != nil {
			return err
		}
		name = v.Ref().Selector() // a repetition means the same VM
		if plan, _ := m.Shutdown(); plan != nil && on {
			return ErrShuttingDown
		}
		if on && m.IsTemplate(v) {
			return fmt.Errorf("VM %s: %w", v.Name, vm.ErrTemplate)
		}
		retry := on && !proposed && v.IsRefused()
		if v.On == on && !retry {
			return m.waitStopped(ctx, name, on)
		}
		change := state.Change{SetPower: &state.SetPower{VM: v.Key(), On: on, Version: v.Version}}
		if s := m.session(); s != nil && on {
			err = s.proposeStart(ctx, v, "", change)
		} else {
			err = m.propose(ctx, change)
		}
		if err != nil && !errors.Is(err, state.ErrStale) {
			return err
		}
		proposed = err == nil
	}
}

// waitStopped waits until a VM that should be off has no owner.
func (m *Member) waitStopped(ctx context.Context, name string, on bool) error {
	if on {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	_ = m.Await(ctx, func(view agent.View) bool {
		v := view.Named(name)
		return v == nil || v.Owner == ""
	})
	if v := m.VM(name); ctx.Err() != nil && v != nil && v.Owner != "" {
		return errcode.Timeout.Errorf("VM %s: shall be off, and node %s has not said yet that it is", v.Name, v.Owner)
	}
	return nil
}

// SetMaintenance begins or ends the maintenance mode of a member, in which it gets no VMs.
func (m *Member) SetMaintenance(ctx context.Context, name string, away bool) error {
	for {
		x, err := Read(m, func(v agent.View) *state.Member { return clone(v.Members[name]) })
		switch {
		case agent.IgnoreNoState(err) != nil:
			return err
		case x == nil:
			return fmt.Errorf("%w: node %q", state.ErrNotFound, name)
		case x.Maintenance == away:
			return nil
		}
		err = m.propose(ctx, state.Change{SetMaintenance: &state.SetMaintenance{Name: name, Maintenance: away, Version: x.Version}})
		if err != nil && !errors.Is(err, state.ErrStale) {
			return err
		}
	}
}

func (m *Member) propose(ctx context.Context, c state.Change) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	return s.agent.Propose(ctx, c)
}
