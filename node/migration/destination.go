package migration

import (
	"fmt"
	"sync"
	"time"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/node/store"
)

// destination is the node as a migrate.Host.
type destination struct {
	*Env
	records *store.Store

	mu          sync.Mutex
	active      map[string]*incoming // by the ID of the migration
	secondaries Secondaries          // nil outside a cluster
}

// Name implements migrate.Host.
func (d *destination) Name() string { return d.Config.Node().Name }

// Stateless implements migrate.Host.
func (d *destination) Stateless() bool { return d.records.Device() == "" }

// Forget implements migrate.Host.
func (d *destination) Forget(id string) error { return d.records.DeleteMigration(id) }

// Prepare implements migrate.Host.
func (d *destination) Prepare(h *migrate.Hello, next migrate.NextPart) (_ migrate.Incoming, err error) {
	var t hv.Traits
	if !h.Stopped {
		if err := jsonscan.Unmarshal(h.Machine, limits.MigrationValues, &t); err != nil {
			return nil, fmt.Errorf("%w: %w", migrate.ErrProtocol, err)
		}
	}
	in := &incoming{records: d.records, id: h.ID, mayRun: func() error { return nil }}
	what := "live migration"
	bootedAt := time.Now().Add(-h.Uptime) // before the volumes are received, which takes long
	switch {
	case h.Secondary:
		in.vm, in.live, err = d.VMs.HA().ReceiveStandby(h.VMKey(), h.VM, []byte(h.Definition), &t)
		in.Incoming, what = in.live, "the pre-copy of its secondary"
	case h.Epoch == 0:
		err = d.prepareLocal(h, &t, in, next)
	default:
		in.vm, in.live, err = d.VMs.HA().Receive(h.VMKey(), h.VM, []byte(h.Definition), h.Epoch, &t)
		in.Incoming = in.live
	}
	if err != nil {
		return nil, err
	}
	if in.live != nil && h.Uptime > 0 {
		in.live.ContinueUptime(bootedAt)
	}
	d.Log.Infof("VM %s: %s from %s has begun", h.VM, what, h.From)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active[h.ID] = in
	return in, nil
}

func (d *destination) find(h *migrate.Hello) *incoming {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.active[h.ID]
}

// Hold implements migrate.Host.
func (d *destination) Hold(h *migrate.Hello, run bool) { d.find(h).live.AwaitCluster(run) }

// Decided implements migrate.Host.
func (d *destination) Decided(h *migrate.Hello) bool { return d.VMs.HA().Decided(d.find(h).vm) }

// Ended implements migrate.Host.
func (d *destination) Ended(h *migrate.Hello, runs bool) {
	d.mu.Lock()
	in := d.active[h.ID]
	delete(d.active, h.ID)
	d.mu.Unlock()
	if h.Secondary {
		d.secondaryEnded(in.vm, runs)
		return
	}
	if runs && h.Epoch == 0 {
		if err := d.Snapshots.DeleteSuperseded(h.VM); err != nil {
			d.Log.Warnf("VM %s: the leftovers of its snapshots will be deleted later: %v", h.VM, err)
		}
		in.endMove()
	}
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
