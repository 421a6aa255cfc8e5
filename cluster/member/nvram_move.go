package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/machine/nvram"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	slots "ringo/storage/state"
)

const (
	nvramReview = 2 * time.Second
	// nvramRetry is the time after a move that has failed.
	nvramRetry = time.Minute
	// nvramPause is the longest time for which a move delays the guest's writes.
	nvramPause = 2 * nvramTimeout
)

// placeNVRAMs keeps the NVRAM of each HA VM on a volume beside its disks, or in the state if the VM has no disk in a
// cluster pool. NVRAM always moves to or from the state, never between two volumes.
//
// The VM's owner moves it: each write of the guest fails a move, and only the owner can pause those writes. The leader
// moves the NVRAM of a VM without an owner.
func (s *session) placeNVRAMs(ctx context.Context) {
	feature, failed := settling{feature: state.FeatureNVRAMVolumes}, map[string]time.Time{}
	for wait.Sleep(ctx, nvramReview) {
		type review struct {
			known   bool
			settled bool
			leads   bool
			vms     nvramVMs
		}
		now, _ := agent.Read(s.agent, func(view agent.View) (r review) {
			r.known, r.settled = feature.observe(view.State)
			r.leads, r.vms = view.Leader == s.m.Self(), s.derived.nvrams.Of(view, s.nvramVMsOf)
			return r
		})
		vms := now.vms.own
		if now.leads {
			vms = slices.Concat(vms, now.vms.ownerless)
		}
		if !now.known || len(vms) == 0 {
			continue
		}
		maps.DeleteFunc(failed, func(_ string, at time.Time) bool { return time.Since(at) > nvramRetry })
		pools := s.pools.State()
		volumes, disks := pools.Volumes, s.disksOfVMs(pools, vms)
		s.renameUnclaimedNVRAM(pools, vms, disks)
		if !now.vms.begun && (!now.settled || s.m.level() < release.Level03) {
			continue
		}
		for _, v := range vms {
			var err error
			key, owns := v.Key(), v.Owner == s.m.Self()
			switch volume := volumes[v.NVRAM.Volume]; {
			case !failed[key].IsZero() || ctx.Err() != nil:
			case v.NVRAM.Volume == 0:
				if len(disks[key]) > 0 && nvram.HasFirmwareState(v.NVRAM.Content) {
					err = s.moveToVolume(ctx, key, v.Name, disks[key][0])
				}
			case volume != nil && !isPlaced(v.Name, volume, disks[key]):
				err = s.moveToState(ctx, key, volume.ID)
			}
			// An owner waits after any failure, because each attempt delays the guest and ends a resync of the volume.
			if err != nil && (owns || !errors.Is(err, state.ErrStale)) {
				failed[key] = time.Now()
				s.m.c.Node.Log.Warnf("VM %s: its NVRAM stays where it is for now: %v", v.Name, err)
			}
		}
	}
}

// nvramVMs has copies of the VMs whose NVRAM is on a volume or may move to one, sorted by name.
type nvramVMs struct {
	own, ownerless []*state.VM
	begun          bool // some VM of the cluster has its NVRAM on a volume
}

func (s *session) nvramVMsOf(view agent.View) (all nvramVMs) {
	for _, v := range view.VMs {
		if v.Replaces.VM != "" || v.NVRAM.Volume == 0 && (len(v.Volumes) == 0 || len(v.NVRAM.Content) == 0) {
			continue
		}
		all.begun = all.begun || v.NVRAM.Volume != 0
		switch v.Owner {
		case s.m.Self():
			all.own = append(all.own, new(*v))
		case "":
			all.ownerless = append(all.ownerless, new(*v))
		}
	}
	byName := func(a, b *state.VM) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(all.own, byName)
	slices.SortFunc(all.ownerless, byName)
	return all
}

// disksOfVMs returns the cluster volumes that some HA VMs write to, by the VM's key, those with the most copies first.
func (s *session) disksOfVMs(pools *catalog.State, vms []*state.VM) map[string][]*catalog.Volume {
	s.redefining.Lock()
	s.stampDefinitions()
	written := s.writers.written
	s.redefining.Unlock()
	disks := map[string][]*catalog.Volume{}
	for _, vm := range vms {
		var found []*catalog.Volume
		for _, full := range written[vm.Key()] {
			pool, name, _ := strings.Cut(full, "/")
			if v := pools.Find(pool, name); v != nil && !v.Incomplete {
				found = append(found, v)
			}
		}
		found = preferEncrypted(found)
		slices.SortStableFunc(found, func(a, b *catalog.Volume) int { return b.Copies - a.Copies })
		disks[vm.Key()] = found
	}
	return disks
}

// isPlaced reports whether an NVRAM volume has its VM's name, and is as available as its safest disk.
func isPlaced(vm string, v *catalog.Volume, disks []*catalog.Volume) bool {
	return v.Name == clusterpool.NVRAMName(vm) && slices.ContainsFunc(disks, func(d *catalog.Volume) bool {
		beside := v.Copies > 1 || slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current && d.HasCurrentLegIn(g.Domain) })
		return d.Pool == v.Pool && beside && v.Copies >= min(disks[0].Copies, disks[0].Count(catalog.Current))
	})
}

func (s *session) moveToVolume(ctx context.Context, key, name string, disk *catalog.Volume) error {
	var sum uint64
	resume := func() {}
	defer func() { resume() }()
	return s.pools.CreateNVRAM(name, disk, nvramSize, func(d block.Disk) error {
		store, err := slots.Create(d)
		if err != nil {
			return err
		}
		resume = s.host.pauseNVRAM(key)
		v := s.m.record(key)
		if v == nil || v.NVRAM.Volume != 0 {
			return fmt.Errorf("%w: the NVRAM of VM %q", state.ErrStale, name)
		}
		content, err := s.readNVRAM(v.NVRAM)
		if err != nil {
			return err
		}
		sum = v.NVRAM.Sum()
		return store.Save(content)
	}, func(id catalog.ID) error {
		ctx, cancel := context.WithTimeout(ctx, nvramTimeout)
		defer cancel()
		err := s.agent.Propose(ctx, state.Change{MoveNVRAM: &state.MoveNVRAM{VM: key, To: id, Sum: sum}})
		if err == nil {
			s.m.c.Node.Log.Infof("VM %s: its UEFI variables and TPM are on a cluster volume now; releases before 0.3 cannot be members any more", name)
		}
		return err
	})
}

func (s *session) moveToState(ctx context.Context, key string, id catalog.ID) error {
	defer s.host.pauseNVRAM(key)()
	v := s.pools.State().Volumes[id]
	if v == nil || v.User() != "" { // the next review tries again
		return nil
	}
	content, err := s.readNVRAM(state.NVRAM{Volume: v.ID})
	if err != nil {
		return err
	}
	return s.replaceVolume(ctx, key, v, content)
}

// SalvageNVRAM gives a stopped HA VM the NVRAM of a stale copy, when the current ones are lost for good.
func (m *Member) SalvageNVRAM(ctx context.Context, name string) error {
	s, x := m.session(), m.VM(name)
	if s == nil || x == nil {
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
	}
	v := s.pools.State().Volumes[x.NVRAM.Volume]
	switch {
	case v == nil:
		return fmt.Errorf("%w: an NVRAM volume of VM %q", state.ErrNotFound, name)
	case x.On || v.User() != "":
		return fmt.Errorf("%w: VM %q is on; stop it first", state.ErrInUse, name)
	}
	var content []byte
	err := s.pools.SalvageNVRAM(v, func(d block.Disk) error {
		store, err := slots.Open(d)
		if store == nil {
			return err
		}
		content = store.Text()
		return nil
	})
	if err != nil {
		return err
	}
	return s.replaceVolume(ctx, x.Key(), v, content)
}

// replaceVolume deletes a VM's NVRAM volume, and gives the state its content.
func (s *session) replaceVolume(ctx context.Context, key string, v *catalog.Volume, content []byte) (err error) {
	if x := s.m.record(key); x != nil {
		if content, err = s.m.c.Node.Pools.SealNVRAM(content, WrittenVolumes(x.Definition)); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, nvramTimeout)
	defer cancel()
	return s.proposeNVRAM(ctx, content, state.Change{MoveNVRAM: &state.MoveNVRAM{VM: key, From: v.ID, Starts: v.Starts, Content: content}})
}
