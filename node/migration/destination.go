package migration

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/api/errcode"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/node/store"
	"ringo/node/vm"
)

// destination is the node as a migrate.Host.
type destination struct {
	*Env
	records *store.Store

	mu     sync.Mutex
	active map[string]*incoming // by the ID of the migration
}

// incoming is one VM that is being received.
type incoming struct {
	*vm.Incoming
	records *store.Store
	id      string
	vm      *vm.VM   // nil before it is defined
	volumes []string // that were created for it
}

// Activate commits the migration of a local VM, and lets the VM run.
func (in *incoming) Activate(run bool) error {
	_, err := in.records.SetStage(in.id, store.Received)
	if err == nil {
		err = in.Incoming.Activate(run)
	}
	if err == nil {
		return nil
	}
	// The stored record decides after a restart, and the source must not be told anything else.
	if _, undo := in.records.SetStage(in.id, store.Receiving); undo != nil {
		return fmt.Errorf("%w: %w", migrate.ErrUnrecorded, errors.Join(err, undo))
	}
	return err
}

// Name implements migrate.Host.
func (d *destination) Name() string { return d.Config.Node().Name }

// Forget implements migrate.Host.
func (d *destination) Forget(id string) error { return d.records.DeleteMigration(id) }

// Prepare implements migrate.Host.
func (d *destination) Prepare(h *migrate.Hello) (migrate.Incoming, error) {
	in, prepare := &incoming{records: d.records, id: h.ID}, d.prepareLocal
	if h.Epoch != 0 {
		prepare = d.prepareHA
	}
	var t hv.Traits
	if err := jsonscan.Unmarshal(h.Machine, limits.MigrationValues, &t); err != nil {
		return nil, fmt.Errorf("%w: %w", migrate.ErrProtocol, err)
	}
	if err := prepare(h, t.CPU, in); err != nil {
		return nil, err
	}
	d.Log.Infof("VM %s: live migration from %s has begun", h.VM, h.From)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active[h.ID] = in
	return in, nil
}

func (d *destination) prepareHA(h *migrate.Hello, cpu *cpuid.Baseline, in *incoming) (err error) {
	in.vm, in.Incoming, err = d.VMs.HA().Receive(h.VM, []byte(h.Definition), h.Epoch, cpu)
	return err
}

// prepareLocal stores the record first, so that a restart finds all that was created.
func (d *destination) prepareLocal(h *migrate.Hello, cpu *cpuid.Baseline, in *incoming) (err error) {
	def, err := d.VMs.Validate(h.VM, []byte(h.Definition))
	if err != nil {
		return err
	}
	if def.TPM && d.records.Device() == "" {
		return errcode.Conflict.Errorf("VM %s: %s has no node.state, so it would lose the VM's TPM when it restarts", h.VM, d.Name())
	}
	r := store.Migration{ID: h.ID, VM: h.VM, Stage: store.Receiving, Node: h.From}
	for i := range def.Disks {
		if name := def.Disks[i].Volume; name != "" && !d.VMs.InClusterPool(def.Disks[i]) {
			r.Volumes = append(r.Volumes, name)
		}
	}
	if err := d.records.AddMigration(r); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.discard(in))
		}
	}()
	for i := range def.Disks {
		name := def.Disks[i].Volume
		if !slices.Contains(r.Volumes, name) {
			continue
		}
		p, volume, err := d.Pools.Volume(name)
		if err == nil {
			err = p.Create(volume, h.Disks[i])
		}
		if err != nil {
			return err
		}
		in.volumes = append(in.volumes, name)
	}
	if err := d.Editor.Restore(h.VM, []byte(h.Definition), ""); err != nil {
		return err
	}
	if in.vm, err = d.VMs.Find(h.VM); err == nil && cpu != nil && def.CPUID.Baseline == "" {
		err = in.vm.SetBaseline(cpu, []byte(h.Definition))
	}
	if err == nil {
		in.Incoming, err = in.vm.ArriveFromPeer()
	}
	return err
}

// discard deletes what was created for a local VM that does not arrive.
func (d *destination) discard(in *incoming) (err error) {
	if in.vm != nil {
		err = d.Editor.Delete(in.vm.Name(), store.Any)
	}
	return errors.Join(err, d.Pools.DeleteVolumes(in.volumes), d.records.DeleteMigration(in.id))
}

func (d *destination) find(h *migrate.Hello) *incoming {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.active[h.ID]
}

// Hold implements migrate.Host.
func (d *destination) Hold(h *migrate.Hello, run bool) { d.find(h).AwaitCluster(run) }

// Decided implements migrate.Host.
func (d *destination) Decided(h *migrate.Hello) bool { return d.VMs.HA().Decided(d.find(h).vm) }

// Ended implements migrate.Host.
func (d *destination) Ended(h *migrate.Hello, runs bool) {
	d.mu.Lock()
	in := d.active[h.ID]
	delete(d.active, h.ID)
	d.mu.Unlock()
	if runs {
		d.Log.Infof("VM %s: has migrated here from %s", h.VM, h.From)
		return
	}
	if h.Epoch != 0 {
		d.VMs.HA().Destroy(in.vm)
	} else if err := d.discard(in); err != nil {
		d.Log.Errorf("VM %s: its migration has failed, and the cleanup too: %v", h.VM, err)
		return
	}
	d.Log.Infof("VM %s: live migration from %s has failed", h.VM, h.From)
}
