package migration

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/internal/vmid"
	"ringo/node/snapshot"
	"ringo/node/storage/chain"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/relocate"
)

// incoming is one VM that is being received.
type incoming struct {
	migrate.Incoming
	live     *vm.Incoming // the same; nil for a stopped VM
	records  *store.Store
	id       string
	vm       *vm.VM                    // nil before it is defined
	volumes  []string                  // that were created for it
	updaters map[int]*relocate.Updater // for the disks that have snapshots
	endMove  func()                    // of its snapshots
	mayRun   func() error              // see vm.VM.GuardArrival
}

// Disk implements hv.Content.
func (in *incoming) Disk(i int, at uint64, p []byte) error {
	if u := in.updaters[i]; u != nil {
		return u.Write(at, p)
	}
	return in.Incoming.Disk(i, at, p)
}

// ZeroDisk implements hv.Content.
func (in *incoming) ZeroDisk(i int, at, n uint64) error {
	if u := in.updaters[i]; u != nil {
		return u.Zero(at, n)
	}
	return in.Incoming.ZeroDisk(i, at, n)
}

// Activate commits the migration of a local VM, and lets the VM run.
func (in *incoming) Activate(run bool) error {
	if err := in.mayRun(); err != nil {
		return err
	}
	_, err := in.records.SetStage(in.id, store.Received)
	if err == nil {
		err = in.Incoming.Activate(run)
	}
	if err == nil {
		return nil
	}
	// After a restart the stored record decides, so the answer to the source must agree with it.
	if _, undo := in.records.SetStage(in.id, store.Receiving); undo != nil {
		return fmt.Errorf("%w: %w", migrate.ErrUnrecorded, errors.Join(err, undo))
	}
	return err
}

// addDisks adds the copied disks to a manifest, since a source of an earlier release does not list them.
func (d *destination) addDisks(m *manifest, h *migrate.Hello, def *bundle.VM) {
	for i, k := range def.Disks {
		if size, copied := h.Disks[i]; copied && k.Volume != "" && m.volume(k.Volume) == nil {
			m.Volumes = append(m.Volumes, movingVolume{chain.Chain{To: k.Volume, Size: size}, true})
		}
	}
}

// prepareLocal creates a local VM with its volumes and snapshots. It stores the migration's record first, so that a
// restart finds all that was created.
func (d *destination) prepareLocal(h *migrate.Hello, t *hv.Traits, in *incoming, next migrate.NextPart) (err error) {
	def, err := d.VMs.Validate(h.VM, []byte(h.Definition))
	if err != nil {
		return err
	}
	if def.TPM && d.records.Device() == "" {
		return errcode.Conflict.Errorf("VM %s: %s has no node.state, so it would lose the VM's TPM when it restarts", h.VM, d.Name())
	}
	m, err := manifestOf(h)
	if err != nil {
		return err
	}
	d.addDisks(m, h, def)
	identity, obstacles := d.identify(m, def)
	if len(obstacles) > 0 {
		return errcode.Conflict.Errorf("VM %s: %s has got the volume %s meanwhile; try again", h.VM, d.Name(), obstacles[0])
	}
	r, checkpoints := store.Migration{ID: h.ID, VM: h.VM, Stage: store.Receiving, Node: h.From}, make([]string, len(m.Snapshots))
	for _, v := range m.Volumes {
		for _, l := range v.Layers() {
			r.Volumes = append(r.Volumes, l.To)
		}
	}
	for i, s := range m.Snapshots {
		if s.Stays {
			continue
		}
		if identity != nil && d.VMs.HasIDs() {
			m.Snapshots[i].ID = identity.ID()
		}
		if checkpoints[i], err = d.Snapshots.NameOf(h.VM, &s.Copy); err != nil {
			return err
		}
		if d.Pools.ClusterPool(s.Pool) == nil { // any other is superseded unless the VM comes here
			r.Volumes = append(r.Volumes, checkpoints[i])
		}
	}
	if err := d.records.AddMigration(r); err != nil {
		return err
	}
	in.endMove = d.Snapshots.BeginMove(h.VM)
	defer func() {
		if err != nil {
			err = errors.Join(err, d.discard(in))
		}
	}()
	if err := d.receiveParts(m, checkpoints, in, next); err != nil {
		return err
	}
	if err := d.define(h, identity, in); err != nil {
		return err
	}
	if m.Relabel {
		if err := d.Snapshots.ReplaceLabels(h.VM, m.labels()); err != nil {
			return fmt.Errorf("VM %s: %s cannot keep the new names and notes of its snapshots: %w", h.VM, d.Name(), err)
		}
	}
	if h.Stopped {
		in.Incoming, err = in.vm.ReceiveStopped(slices.Collect(maps.Keys(h.Disks)))
		return err
	}
	if t.CPU != nil && def.CPUID.Baseline == "" {
		if err := in.vm.SetBaseline(t.CPU); err != nil {
			return err
		}
	}
	return d.arrive(m, in, t.Nested)
}

// receiveParts makes the checkpoints, under the given names, and the volumes with their snapshots.
func (d *destination) receiveParts(m *manifest, checkpoints []string, in *incoming, next migrate.NextPart) error {
	fill := func(to relocate.Sink) error { return next(to) }
	for i, s := range m.Snapshots {
		if s.Stays {
			continue
		}
		if err := d.Snapshots.WriteCopy(checkpoints[i], &s.Copy, snapshot.ThisNode, fill); err != nil {
			return fmt.Errorf("snapshot %s: %w", s.shown(), err)
		}
		in.volumes = append(in.volumes, checkpoints[i])
	}
	for _, v := range m.Volumes {
		p, name, err := d.Pools.Volume(v.To)
		if err == nil {
			err = p.Create(name, v.FirstSize())
		}
		if err != nil {
			return err
		}
		made, err := v.Build(d.Pools, func(_ int, to relocate.Sink) error { return next(to) })
		in.volumes = append(append(in.volumes, made...), v.To)
		if err == nil && !v.Live {
			err = v.Update(d.Pools, fill)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// define creates the VM as the owner of its snapshots.
func (d *destination) define(h *migrate.Hello, identity *vmid.Identity, in *incoming) (err error) {
	if identity == nil {
		err = d.Editor.Restore(h.VM, []byte(h.Definition), "")
	} else {
		err = d.Editor.Receive(h.VM, []byte(h.Definition), *identity)
	}
	if err != nil {
		return err
	}
	if in.vm, err = d.VMs.Find(h.VM); err != nil {
		return err
	}
	in.vm.SetKey(h.VMKey())
	in.mayRun = in.vm.GuardArrival(h.From)
	return nil
}

// arrive prepares a VM to receive its memory, and stores its pending definition.
func (d *destination) arrive(m *manifest, in *incoming, nested []string) (err error) {
	if in.live, err = in.vm.ReceiveFromPeer(nested); err != nil {
		return err
	}
	in.Incoming, in.updaters = in.live, map[int]*relocate.Updater{}
	for i, k := range in.vm.Definition().Disks {
		if v := m.volume(k.Volume); v != nil && len(v.History) > 0 {
			in.updaters[i] = &relocate.Updater{Disk: in.vm.Backends().Disk(i)}
		}
	}
	if m.Pending != "" {
		if err = d.Editor.Restore(in.vm.Name(), []byte(m.Pending), store.Any); err != nil {
			err = errors.Join(err, in.Cancel())
		}
	}
	return err
}

// discard deletes what was created for a local VM whose migration has failed.
func (d *destination) discard(in *incoming) (err error) {
	defer in.endMove()
	if in.vm != nil {
		err = d.Editor.Delete(in.vm.Name(), store.Any)
	}
	return errors.Join(err, d.Pools.DeleteVolumes(in.volumes), d.records.DeleteMigration(in.id))
}
