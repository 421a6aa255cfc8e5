package vm

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/vmid"
	"ringo/node/errdefs"
	"ringo/node/store"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// keeper is the store that has a VM: the node's settings for a local VM, and the cluster's log for an HA VM. The rest of
// the package asks the keeper instead of asking which kind of VM it has.
type keeper interface {
	identity() vmid.Identity
	// text returns the latest definition that the VM has got.
	text(tx store.Tx) ([]byte, error)
	// stored returns the store's definition, which the VM may get only in a moment.
	stored() ([]byte, error)
	// amend changes the definition. If owned is set, that takes effect only while the VM is on this node.
	amend(e *Editor, owned bool, change func([]byte) ([]byte, error)) error
	// awaitAmended waits briefly until the VM has got an amendment, which applied reports.
	awaitAmended(applied func() bool)
	// isCurrent reports whether it is certain that the store has this definition.
	isCurrent(definition []byte) bool
	// checkRedefine returns why amend would refuse a valid definition now.
	checkRedefine(definition []byte) error
	// checkDiskMove is checkRedefine for a definition in which a disk has moved.
	checkDiskMove(definition []byte) error
	// checkJob fails while it is undecided whether the VM stays in this store.
	checkJob() error
	// staysHere reports whether the VM starts on no other node by itself, as a live restore requires.
	staysHere() bool
	// lockDefinition keeps the destination of a migration from missing a change. It returns false if the definition has
	// changed since it was described.
	lockDefinition(described *bundle.VM) bool
	// isDurable is false if the store loses everything when the node restarts.
	isDurable() bool

	// chooseKey sets the key for the next run. fromPeer says that the run goes on from another member.
	chooseKey(fromPeer bool)
	// home returns the member to which the VM belongs for good; "" if there is none.
	home() string
	// checkLocalVolume returns why the VM cannot have a volume that is in no cluster pool.
	checkLocalVolume(volume string) error
	// holder returns what a cluster pool records about the writer of a volume.
	holder() (h catalog.Holder, definition clusterpool.Definition)
	// fenceSource takes the LUNs from the source of a migration.
	fenceSource() error

	// keepArrivedNVRAM stores the NVRAM that a migration has brought.
	keepArrivedNVRAM() error
	// retriesNVRAM reports whether a failed write of the NVRAM is repeated even while the VM is off.
	retriesNVRAM() bool

	// wantsRunning reports whether the store has the VM on this node only so that it runs.
	wantsRunning() bool
}

func (v *VM) keeper() keeper {
	if v.IsHA() {
		return clusterKeeper{v}
	}
	return nodeKeeper{v}
}

// nodeKeeper is the keeper of a local VM.
type nodeKeeper struct{ *VM }

func (v nodeKeeper) settings() *store.Store { return v.manager.env.Config.Store() }

func (v nodeKeeper) identity() vmid.Identity {
	named := v.settings().Identity(v.Name())
	id := v.id.Load()
	if id == nil || named.ID() == *id {
		return named
	}
	if x := v.settings().IdentityByID(*id); x != "" || named.ID() != "" { // the store has a new name a moment before the VM
		return x
	}
	return named // the level has fallen, and the ID is dormant
}

func (v nodeKeeper) text(tx store.Tx) ([]byte, error) {
	text, _, err := tx.VMText(v.Name())
	return text, err
}

func (v nodeKeeper) stored() ([]byte, error) { return v.LatestText() }

func (v nodeKeeper) amend(e *Editor, _ bool, change func([]byte) ([]byte, error)) error {
	return e.edit(v.Name(), store.Any, keepMACs, change)
}

func (v nodeKeeper) awaitAmended(func() bool) {}

func (v nodeKeeper) isCurrent(definition []byte) bool {
	text, err := v.stored()
	return err == nil && string(text) == string(definition)
}

func (v nodeKeeper) checkRedefine([]byte) error { return errors.Join(v.checkJob(), v.settings().Err()) }

func (v nodeKeeper) checkDiskMove([]byte) error {
	if !v.isDurable() {
		return fmt.Errorf("VM %s: %w: without node.state it would have its old disk again after a restart of the node", v.Name(), ErrCannotMove)
	}
	return v.settings().Err()
}

func (v nodeKeeper) checkJob() error { return v.manager.checkTransfer(v.Name()) }

func (v nodeKeeper) staysHere() bool { return true }

// lockDefinition refuses changes until the job ends.
func (v nodeKeeper) lockDefinition(described *bundle.VM) bool {
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	v.update(func(l *lifecycle) { l.leaving = true })
	return v.Latest() == described
}

func (v nodeKeeper) isDurable() bool { return v.settings().Device() != "" }

func (v nodeKeeper) chooseKey(fromPeer bool) {
	if !fromPeer {
		v.SetKey(v.Ref().Key())
	}
}

func (v nodeKeeper) home() string { return v.manager.ha.Self() }

func (v nodeKeeper) checkLocalVolume(string) error { return nil }

func (v nodeKeeper) holder() (catalog.Holder, clusterpool.Definition) {
	return v.backends.localHolder(), clusterpool.Definition{}
}

// takeoverTimeout is how long a local VM waits for its LUNs after its migration.
const takeoverTimeout = 20 * time.Second

func (v nodeKeeper) fenceSource() error {
	ctx, cancel := context.WithTimeout(context.Background(), takeoverTimeout)
	defer cancel()
	return v.manager.env.SAN.TakeOver(ctx, &v.backends.owner)
}

// keepArrivedNVRAM waits for the write, since the source's copy is about to be deleted.
func (v nodeKeeper) keepArrivedNVRAM() error {
	if err := v.checkTPMIsDurable(); err != nil {
		return err
	}
	return v.nvram.persist()
}

func (v nodeKeeper) retriesNVRAM() bool { return true }

func (v nodeKeeper) wantsRunning() bool { return false }

// clusterKeeper is the keeper of an HA VM.
type clusterKeeper struct{ *VM }

func (v clusterKeeper) identity() vmid.Identity {
	known, _ := v.manager.ha.lookupKey(v.Key())
	return known.Identity
}

func (v clusterKeeper) text(store.Tx) ([]byte, error) { return v.instances.latest().text, nil }

func (v clusterKeeper) stored() ([]byte, error) {
	if x, ok := v.manager.ha.lookupKey(v.Key()); ok {
		return x.Definition, nil
	}
	return v.LatestText()
}

func (v clusterKeeper) amend(_ *Editor, owned bool, change func([]byte) ([]byte, error)) error {
	switch c := v.manager.ha.member(); {
	case c == nil:
		return fmt.Errorf("%w: %q", errdefs.ErrNoVM, v.Name())
	case owned:
		return c.AmendOwned(v.Key(), change)
	default:
		return c.Amend(v.Key(), change)
	}
}

// applyTime is how long a change that the cluster has committed may take to reach the VM.
const applyTime = 5 * time.Second

func (v clusterKeeper) awaitAmended(applied func() bool) {
	w := v.manager.Watch()
	defer w.Close()
	for late := time.After(applyTime); !applied(); {
		select {
		case <-w.C:
		case <-late:
			return
		}
	}
	_ = v.operate(func() error { return nil }) // the end of redefine
}

// isCurrent is never certain, since this node's copy of the cluster's state may be behind.
func (v clusterKeeper) isCurrent([]byte) bool { return false }

func (v clusterKeeper) checkRedefine(definition []byte) error {
	c := v.manager.ha.member()
	if c == nil {
		return errDeleted(v.VM)
	}
	if err := v.manager.ha.Confirm(v.manager.env.Life); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name(), err)
	}
	return c.Check(v.Name(), definition)
}

func (v clusterKeeper) checkDiskMove(definition []byte) error {
	c := v.manager.ha.member()
	if c == nil {
		return errDeleted(v.VM)
	}
	if err := c.CheckDiskMove(); err != nil {
		return err
	}
	return c.Check(v.Name(), definition)
}

func (v clusterKeeper) checkJob() error { return nil }

func (v clusterKeeper) staysHere() bool { return false }

// lockDefinition locks nothing, since the cluster tells the destination of a change.
func (v clusterKeeper) lockDefinition(described *bundle.VM) bool { return v.Definition() == described }

func (v clusterKeeper) isDurable() bool { return true }

// chooseKey keeps the key of the cluster's record.
func (v clusterKeeper) chooseKey(bool) {}

func (v clusterKeeper) home() string { return "" }

func (v clusterKeeper) checkLocalVolume(volume string) error {
	return errcode.NotFound.Errorf("volume %s: this node knows no such cluster pool, or its ringo.yaml has a pool of the same name", volume)
}

// holder includes the definition, from which another cluster can adopt the VM.
func (v clusterKeeper) holder() (catalog.Holder, clusterpool.Definition) {
	return catalog.VMHolder(catalog.HAVM, v.Key(), v.Name()), clusterpool.DefinitionOf(string(v.instances.latest().text), v.Identity())
}

// fenceSource has nothing to do, since the cluster has fenced the LUNs.
func (v clusterKeeper) fenceSource() error { return nil }

func (v clusterKeeper) keepArrivedNVRAM() error {
	v.nvram.Flush()
	return nil
}

// retriesNVRAM is false, since an HA VM that is off does not stay on this node.
func (v clusterKeeper) retriesNVRAM() bool { return false }

func (v clusterKeeper) wantsRunning() bool { return true }

// Home returns the member of a cluster to which a local VM belongs. It is "" for an HA VM, and outside a cluster.
func (v *VM) Home() string { return v.keeper().home() }

// StoredText returns the definition in the VM's store.
func (v *VM) StoredText() ([]byte, error) { return v.keeper().stored() }

// LatestText returns Latest in YAML.
func (v *VM) LatestText() ([]byte, error) {
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	return v.keeper().text(tx)
}

// Text returns the definition in YAML that an edit of a VM replaces, and its version.
func (m *Manager) Text(name string) ([]byte, string, error) {
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	if v := m.lookup(name); v != nil && v.IsHA() {
		text := v.instances.current.Load().text
		return text, store.Version(text), nil
	}
	return tx.VMText(name)
}

// Stored returns the latest definition of a VM of this node or of an HA VM; nil if there is none that this node can read.
func (m *Manager) Stored(name string) *bundle.VM {
	v, b := m.lookup(name), m.env.Config.Bundle()
	switch {
	case b == nil:
		return nil
	case v != nil && !v.IsHA():
		return v.Latest()
	case b.VMIndex(name) >= 0: // it could not be loaded
		return &b.VMs[b.VMIndex(name)]
	}
	x, ok := m.ha.Lookup(name)
	if !ok {
		return nil
	}
	d, _ := b.ParseVM(x.Definition)
	return d
}
