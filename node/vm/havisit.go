package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/hv"
	"ringo/internal/vmid"
	"ringo/node/errdefs"
)

// A stopped HA VM is on no node. For a snapshot or a clone, any node creates a stand-in for it
// (Visit). A revert changes the VM and may resume it, so the node asks the cluster to assign the VM
// to it (Pin).

// ClusterVM is an HA VM as recorded in the cluster's state.
type ClusterVM struct {
	Name, Key       string
	Definition      []byte
	Identity        vmid.Identity
	Owner           string // empty while no node has it
	On              bool
	Volumes         []string // of cluster pools, as POOL/NAME
	Epoch, Previous uint64   // the present one, and the one before
}

// Lookup returns the cluster's record of an HA VM, wherever it runs.
func (h *HA) Lookup(name string) (ClusterVM, bool) {
	if c := h.member(); c != nil {
		return c.Lookup(name)
	}
	return ClusterVM{}, false
}

func (h *HA) lookupKey(key string) (ClusterVM, bool) {
	if c := h.member(); c != nil {
		return c.LookupKey(key)
	}
	return ClusterVM{}, false
}

// ReadNVRAM returns the NVRAM of an HA VM that no node owns.
func (h *HA) ReadNVRAM(name string) ([]byte, error) {
	if c := h.member(); c != nil {
		return c.ReadNVRAM(name)
	}
	return nil, fmt.Errorf("%w: %q", errdefs.ErrNoVM, name)
}

// errElsewhere is the error for an HA VM that is, or is about to be, on another node.
func errElsewhere(name string) error {
	return fmt.Errorf("VM %s: %w: the cluster is starting it, or has it on another node; try again", name, hv.ErrState)
}

// Visit returns a VM of this node, or a stand-in for a stopped HA VM, which never runs. The caller
// calls end afterwards, which fails if the HA VM was started meanwhile. A partitioned node would not
// notice that, so the quorum confirms that the VM is off, at the beginning and at the end.
func (m *Manager) Visit(name string) (v *VM, end func() error, err error) {
	v, err = m.Find(name)
	if err == nil && (!v.IsHA() || IsOn(v.machine().State())) {
		return v, func() error { return nil }, nil
	}
	if _, known := m.ha.Lookup(name); err != nil && !known {
		return nil, nil, err
	}
	if err := m.ha.Confirm(m.env.Life); err != nil {
		return nil, nil, fmt.Errorf("VM %s: %w: it may run on another node: %w", name, hv.ErrState, err)
	}
	x, _ := m.ha.Lookup(name)
	v, closeVM, err := m.Inspect(name)
	if err != nil {
		return nil, nil, err
	}
	if v != m.lookup(name) { // a stand-in
		content, err := m.ha.ReadNVRAM(name)
		if err != nil {
			closeVM()
			return nil, nil, fmt.Errorf("VM %s: %w", name, err)
		}
		v.machine().NVRAM().Set(content)
	}
	return v, func() error {
		closeVM()
		if err := m.ha.Confirm(m.env.Life); err != nil {
			return fmt.Errorf("VM %s: %w: it may have been started meanwhile: %w", name, hv.ErrState, err)
		}
		now, ok := m.ha.lookupKey(x.Key)
		if released := now.Owner == "" && now.Previous == x.Epoch && x.Owner != ""; !ok || now.Epoch != x.Epoch && !released {
			return fmt.Errorf("VM %s: %w: it was started meanwhile", name, hv.ErrState)
		}
		return nil
	}, nil
}

// Inspect returns a VM like Visit, but without the quorum's confirmation. It is for a caller that reads neither disks
// nor NVRAM.
func (m *Manager) Inspect(name string) (v *VM, end func(), err error) {
	x, ok := m.ha.Lookup(name)
	v, err = m.Find(name)
	switch {
	case err == nil && v.IsHA() && !IsOn(v.machine().State()) && x.Owner != "" && x.Owner != m.ha.Self():
		return nil, nil, errElsewhere(name)
	case err == nil:
		return v, func() {}, nil
	case !ok:
		return nil, nil, err
	case x.On || x.Owner != "":
		return nil, nil, errElsewhere(name)
	}
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	b, d, err := tx.ParseVM(x.Name, x.Definition)
	if err == nil {
		v, err = newVM(m, b, d, &haState{})
	}
	if err != nil {
		return nil, nil, err
	}
	v.SetKey(x.Key)
	v.instances.current.Load().text = x.Definition
	return v, func() { _ = v.machine().Close() }, nil // it has never run
}

// claimTimeout is how long a VM that the cluster has assigned to this node may take to appear here.
const claimTimeout = 10 * time.Second

// Pin returns a VM of this node, or asks the cluster to assign a stopped HA VM to this node. Until
// unpin is called, the cluster neither starts an HA VM nor learns that it has stopped; afterwards
// the VM keeps its state.
func (m *Manager) Pin(name string) (v *VM, unpin func(), err error) {
	h := &m.ha
	v, err = m.Find(name)
	x, ok := h.Lookup(name)
	if !ok || err == nil && !v.IsHA() {
		return v, func() {}, err
	}
	if !h.setPinned(x.Key, true) {
		return nil, nil, fmt.Errorf("VM %s: %w; try again when that has ended", name, ErrCopying)
	}
	if err != nil {
		v, err = h.claim(name, x)
	}
	unpin = func() {
		v := m.lookupKey(x.Key)
		if v == nil {
			h.setPinned(x.Key, false)
			return
		}
		_ = v.operate(func() error { // in one step, or the cluster's Run could start it in between
			h.setPinned(x.Key, false)
			if ha := v.ha.Load(); ha != nil {
				ha.reportOff()
			}
			return nil
		})
	}
	if err != nil {
		unpin()
		return nil, nil, err
	}
	return v, unpin, nil
}

func (h *HA) claim(name string, x ClusterVM) (*VM, error) {
	if x.On || x.Owner != "" {
		return nil, errElsewhere(name)
	}
	w := h.manager.Watch()
	defer w.Close()
	if err := h.member().Claim(x.Key, x.Epoch); err != nil {
		return nil, err
	}
	for timeout := time.After(claimTimeout); ; {
		if v := h.manager.lookupKey(x.Key); v.haState().adopted() {
			return v, nil
		}
		select {
		case <-w.C:
		case <-timeout:
			return nil, errors.Join(fmt.Errorf("%w: %q has not come to this node", errdefs.ErrNoVM, name), h.member().Unclaim(x.Key))
		}
	}
}

// setPinned sets the flag, and reports whether it changed.
func (h *HA) setPinned(key string, pinned bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	was := slices.Contains(h.pinned, key)
	h.pinned = slices.DeleteFunc(h.pinned, func(o string) bool { return o == key })
	if pinned {
		h.pinned = append(h.pinned, key)
	}
	return was != pinned
}

func (h *HA) isPinned(key string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(h.pinned, key)
}

// CheckNotElsewhere fails unless it is certain that no other node has a VM. For an HA VM that takes the quorum.
func (m *Manager) CheckNotElsewhere(name string) error {
	if v, absent := m.Find(name); absent == nil && !v.IsHA() {
		return nil
	}
	if err := m.ha.Confirm(context.Background()); err != nil {
		return err
	}
	if x, _ := m.ha.Lookup(name); x.Owner != "" && x.Owner != m.ha.Self() {
		return errElsewhere(name)
	}
	return nil
}
