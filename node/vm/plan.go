package vm

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/log"
	"ringo/node/store"
)

// plan is a prepared change of the VMs, which can no longer fail.
type plan struct {
	manager *Manager
	vms     []*VM // afterwards
	added   []*VM
	changed map[*VM]*instance
	gone    []*VM
	// switched is the VM whose transfer adds it to ringo.yaml or removes it, while it stays on this node.
	switched *VM
	renamed  *VM
	mode     editMode
	onlyVM   bool // see store.Draft.OnlyVM
}

// prepare compares a new ringo.yaml with the VMs, and does the part of the change that can fail.
// remove is called for the VMs that it lacks.
func prepare(m *Manager, d *store.Draft, mode editMode, remove func(*VM) error) (*plan, error) {
	p := &plan{manager: m, mode: mode, onlyVM: d.OnlyVM != "", changed: map[*VM]*instance{}}
	b, last := d.Bundle, m.env.Config.Bundle()
	local, defined := m.Local(), b.VMs
	var behind []*VM
	if d.OnlyVM != "" && len(local) == len(last.VMs) { // else some could not be loaded, and are tried again
		start, end := len(local), len(local)
		if i := slices.Index(local, m.lookup(d.OnlyVM)); i >= 0 {
			start, end = i, i+1
		}
		p.vms, behind = append(make([]*VM, 0, len(defined)), local[:start]...), local[end:]
		local, defined = local[start:end], defined[start:len(defined)-len(behind)]
	}
	named := map[string]*VM{}
	for _, v := range slices.Concat(m.HAVMs(), local) {
		named[v.Name()] = v
	}
	if r := d.Rename; r.From != "" {
		p.renamed = named[r.From]
		named[r.To] = p.renamed
		delete(named, r.From)
	}
	for i := range defined {
		if err := p.add(b, &defined[i], named[defined[i].Name]); err != nil {
			p.abort()
			return nil, err
		}
		delete(named, defined[i].Name)
	}
	for _, v := range local {
		if named[v.Name()] == nil || p.switches(v) {
			continue
		}
		if err := remove(v); err != nil {
			p.abort()
			return nil, err
		}
		p.gone = append(p.gone, v)
	}
	p.vms = append(p.vms, behind...)
	return p, nil
}

// add plans the change for one definition. v is the VM of its name, or nil.
func (p *plan) add(b *bundle.Bundle, d *bundle.VM, v *VM) (err error) {
	switch {
	case v == nil:
		if err := p.manager.env.Memory.Admit(); err != nil {
			return fmt.Errorf("VM %s: %w", d.Name, err)
		}
		if v, err = newVM(p.manager, b, d, nil); err != nil {
			return err
		}
		p.added = append(p.added, v)
	case v.IsHA() && !p.switches(v):
		return fmt.Errorf("VM %s: %w: %w", d.Name, ErrExists, ErrHA)
	case withPresentNetworks(b, v.Latest()).Same(d):
	case v.state().leaving:
		return fmt.Errorf("VM %s: cannot be changed during its live migration: %w", d.Name, hv.ErrMoving)
	default:
		next, err := newInstance(v, b, d)
		if err != nil {
			return err
		}
		p.changed[v] = next
	}
	p.vms = append(p.vms, v)
	return nil
}

// switches reports whether this change moves v into or out of ringo.yaml as part of a transfer.
func (p *plan) switches(v *VM) bool {
	if p.mode&transferring != 0 && v.IsSwitching() {
		p.switched = v
	}
	return p.switched == v
}

// abort undoes prepare. None of the new instances has run, so closing them cannot fail.
func (p *plan) abort() {
	for _, v := range p.gone {
		v.update(func(l *lifecycle) { l.deleted = false })
	}
	for _, next := range p.changed {
		_ = next.machine.Close()
	}
	for _, v := range p.added {
		_ = v.machine().Close()
	}
}

// deleted returns the names of the VMs that the change removes.
func (p *plan) deleted() (names []string) {
	for _, v := range p.gone {
		names = append(names, v.Name())
	}
	if v := p.switched; v != nil && !v.IsHA() {
		names = append(names, v.Name())
	}
	return names
}

// commit stores the change.
func (p *plan) commit(tx store.Tx, d *store.Draft, ids store.Identities) error {
	commit := func() error { return tx.Commit(d, p.deleted(), ids) }
	if p.renamed != nil {
		return p.renamed.nvram.renameRecord(d.Rename.To, commit)
	}
	return commit()
}

// apply makes the change.
func (p *plan) apply() {
	m := p.manager
	for _, v := range p.gone {
		v.destroy()
		what := "deleted"
		if _, ok := m.env.Config.Store().Transfer(v.Name()); ok {
			what = "belongs to the cluster"
		}
		v.log.Logf(log.LevelInfo, "VM %s: %s", v.Name(), what)
	}
	for _, v := range p.added { // one that could not be loaded has a record
		v.nvram.attachLocal(m.env.Config.Store().NVRAM(v.Name()))
	}
	if p.switched != nil {
		m.switchSide(p.switched, p.vms)
	}
	m.mu.Lock()
	m.local = p.vms
	for _, v := range p.gone {
		delete(m.named, v.Name())
	}
	for _, v := range p.added {
		m.named[v.Name()] = v
	}
	m.mu.Unlock()
	for v, next := range p.changed {
		v.redefine(next)
	}
	for _, v := range p.added {
		v.notify()
	}
	if !p.onlyPutsOneVM() {
		m.Notify()
	}
}

// onlyPutsOneVM reports whether the change adds or redefines one VM, and leaves all else in ringo.yaml as it is.
func (p *plan) onlyPutsOneVM() bool {
	return p.onlyVM && len(p.gone) == 0 && p.switched == nil
}

// markDeleted keeps a stopped VM from starting, since it is about to be deleted.
func markDeleted(v *VM) error {
	return v.operate(func() error {
		err := deletable(v)
		if err == nil {
			v.update(func(l *lifecycle) { l.deleted = true })
		}
		return err
	})
}

func deletable(v *VM) error {
	if IsOn(v.machine().State()) {
		return fmt.Errorf("delete VM %s: %w; stop it first", v.Name(), ErrRunning)
	}
	return nil
}
