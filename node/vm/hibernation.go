package vm

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/storage/clusterpool"
)

// SavedStates keeps the memory and devices of hibernated VMs.
type SavedStates interface {
	// IsHibernated reports whether a pool has a saved state under a VM's name. It waits for no disk.
	IsHibernated(vm string) bool
	// ResumeHibernated lets a VM run from its saved state, and deletes that state. It returns false without an error if
	// there is none after all.
	ResumeHibernated(v *VM) (resumed bool, err error)
}

// SetSavedStates is called once, before any VM starts.
func (m *Manager) SetSavedStates(s SavedStates) { m.saved = s }

// IsHibernated reports whether the next start of a VM, which may be an HA VM on no node, resumes a saved state.
func (m *Manager) IsHibernated(name string) bool { return m.saved != nil && m.saved.IsHibernated(name) }

// IsHibernated reports whether the VM is off, and has a saved state.
func (v *VM) IsHibernated() bool {
	return !IsOn(v.machine().State()) && v.manager.IsHibernated(v.Name())
}

// ErrHibernated returns the error for an operation that the saved state of a VM does not allow.
func ErrHibernated(vm, operation string) error {
	return errcode.Conflict.Suggest(fmt.Sprintf("cannot %s: the VM %s is hibernated", operation, vm),
		remedy.StartOrDiscardSavedState.For(vm))
}

// resumption is a start from a saved state. It reads the guest's memory, so it runs without VM.op.
type resumption struct {
	done chan struct{}
	err  error // is set before done is closed
}

// wait returns the result of the start. r may be nil.
func (r *resumption) wait() error {
	if r == nil {
		return nil
	}
	<-r.done
	return r.err
}

// beginResuming starts a hibernated VM in the background. The caller holds op.
func (v *VM) beginResuming() {
	r := &resumption{done: make(chan struct{})}
	v.update(func(l *lifecycle) { l.resuming = r })
	go func() {
		defer close(r.done)
		resumed := false
		err := v.guard(func() (err error) {
			resumed, err = v.manager.saved.ResumeHibernated(v)
			return err
		})
		r.err = v.operate(func() error { return v.endResuming(resumed, err) })
		if resumed {
			v.applyLiveChanges()
		}
	}()
}

// endResuming boots a VM that had no saved state after all. It treats a failure like a failed start. The caller holds
// op.
func (v *VM) endResuming(resumed bool, err error) error {
	v.update(func(l *lifecycle) { l.resuming = nil })
	if !resumed && err == nil {
		if err = v.checkStart(); err == nil {
			err = v.boot()
		}
	}
	v.noteStart(err)
	switch {
	case err == nil || v.state().deleted:
	case v.keeper().wantsRunning() && !v.manager.ha.isPinned(v.Key()):
		v.policy.retry("the cluster wants it to run here", err)
	case errors.Is(err, clusterpool.ErrUnavailable):
		v.policy.retry("until its SAN is there", err)
	default:
		v.log.Logf(log.LevelError, "%v", err)
	}
	return err
}

// applyLiveChanges applies the changes of a resumed VM's definition that need no restart.
func (v *VM) applyLiveChanges() {
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	if next := v.instances.next.Load(); next != nil {
		v.redefine(next)
	}
}

// ReceiveSavedState prepares a hibernated VM for its memory and devices. It builds the VM from the definition with
// which it was saved, and makes all later changes pending.
func (v *VM) ReceiveSavedState(definition []byte, nested []string) (*Incoming, error) {
	if err := v.restoreDefinition(definition); err != nil {
		return nil, err
	}
	in, err := v.arrive(fromSaved, nested)
	if err != nil {
		return nil, err
	}
	if err := v.updatePorts(); err != nil {
		err = errors.Join(err, in.Cancel())
		in.End()
		return nil, err
	}
	return in, nil
}

// updatePorts applies the latest definition to the ports of an incoming VM, so that the guest sends no frame to its
// former network or past its new firewall.
func (v *VM) updatePorts() error {
	networks, saved, latest := v.manager.env.Networks, v.Definition(), v.Latest()
	networks.SetGroups(latest)
	for i := range latest.NICs {
		for j := range saved.NICs {
			if saved.NICSlot(j) != latest.NICSlot(i) || !network.SameHardware(&saved.NICs[j], &latest.NICs[i]) {
				continue
			}
			if err := networks.Reconfigure(latest, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// restoreDefinition makes an earlier definition the one in effect, and the stored definition the pending one.
func (v *VM) restoreDefinition(definition []byte) error {
	tx := v.manager.env.Config.Lock()
	defer tx.Unlock()
	stored, err := v.keeper().text(tx)
	if err != nil {
		return err
	}
	if bytes.Equal(definition, stored) && v.Next() == nil { // the VM was built from it already
		return v.operate(func() error {
			err := v.checkStart()
			if err == nil {
				v.memory.discardCrash()
			}
			return err
		})
	}
	var pair [2]*instance
	for i, text := range [][]byte{definition, stored} {
		b, d, err := tx.ParseVM(v.Name(), text)
		if err != nil && i == 0 && v.state().kept != nil {
			// The guest has run with it until now. Another VM may have been promised what it gives up at its next start.
			b = tx.Bundle().WithoutVMs()
			d, err = b.ParseVM(text)
		}
		if err == nil {
			pair[i], err = newInstance(v, b, d)
		}
		if err != nil {
			return err
		}
		pair[i].text = text
	}
	return v.operate(func() error {
		if err := v.checkStart(); err != nil {
			return err
		}
		v.memory.discardCrash()
		v.instances.next.Store(pair[0])
		v.switchToNext()
		if !pair[0].def.Same(pair[1].def) {
			v.instances.next.Store(pair[1])
		} else {
			pair[0].text = stored
		}
		return nil
	})
}
