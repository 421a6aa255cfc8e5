package node

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
)

// plan is a change that is possible and not yet made.
type plan struct {
	n       *Node
	bundle  *bundle.Bundle
	vms     []*VM
	changed map[*VM]*body
	gone    []*VM
}

// prepare finds out what another ringo.yaml changes, and makes what can fail. retire is
// called for the VMs that it lacks.
func (n *Node) prepare(b *bundle.Bundle, retire func(*VM) error) (*plan, error) {
	p := &plan{n: n, bundle: b, changed: map[*VM]*body{}}
	last := n.own()
	for i := range b.VMs {
		d := &b.VMs[i]
		if v, err := n.VM(d.Name); err == nil && v.guest != nil {
			p.drop()
			return nil, fmt.Errorf("VM %s: %w: %w", d.Name, ErrExists, ErrForeign)
		}
		at := slices.IndexFunc(last, func(v *VM) bool { return v.Name() == d.Name })
		if at < 0 {
			if err := n.memory.Admit(); err != nil {
				p.drop()
				return nil, fmt.Errorf("VM %s: %w", d.Name, err)
			}
			v, err := newVM(n, b, d, nil)
			if err != nil {
				p.drop()
				return nil, err
			}
			p.vms = append(p.vms, v)
			continue
		}
		v := last[at]
		p.vms = append(p.vms, v)
		if newest := v.newest(); newest.Same(d) {
			continue
		}
		x, err := v.build(b, d)
		if err != nil {
			p.drop()
			return nil, err
		}
		p.changed[v] = x
	}
	for _, v := range last {
		if slices.Contains(p.vms, v) {
			continue
		}
		if err := retire(v); err != nil {
			p.drop()
			return nil, err
		}
		p.gone = append(p.gone, v)
	}
	return p, nil
}

// drop gives up a plan.
func (p *plan) drop() {
	for _, v := range p.gone {
		v.setDeleted(false)
	}
	for _, x := range p.changed {
		_ = x.machine.Close() // it was never on
	}
	for _, v := range p.vms {
		if !slices.Contains(p.n.VMs(), v) {
			_ = v.machine().Close()
		}
	}
}

// deleted are the names of the VMs that the change takes away.
func (p *plan) deleted() (names []string) {
	for _, v := range p.gone {
		names = append(names, v.Name())
	}
	return names
}

// carryOut makes the change.
func (p *plan) carryOut() {
	n := p.n
	n.extend(n.Bundle(), p.bundle)
	for _, v := range p.gone {
		v.delete()
	}
	n.mu.Lock()
	n.settings, n.vms, n.bundle = p.bundle.Node, p.vms, p.bundle
	n.mu.Unlock()
	n.log.SetLevel(levelOf(p.bundle.Node.LogLevel))
	n.startSyslog()
	for v, x := range p.changed {
		v.redefine(x)
	}
	n.changed.notify()
}

// retire has a VM that is off stay off, since it is about to be deleted. Who still has
// it gets ErrNoVM.
func (v *VM) retire() error {
	return v.operate(func() error {
		err := v.deletable()
		if err == nil {
			v.setDeleted(true)
		}
		return err
	})
}

func (v *VM) deletable() error {
	if on(v.machine().State()) {
		return fmt.Errorf("delete VM %s: %w; stop it first", v.Name(), ErrOn)
	}
	return nil
}

func (v *VM) setDeleted(yes bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.deleted = yes
}

func (v *VM) isDeleted() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.deleted
}

// delete ends a VM for good.
func (v *VM) delete() {
	_ = v.operate(func() error {
		v.cancelRestart()
		err := v.machine().Close()
		v.settle()
		v.node.drives.inherit(v.def(), &bundle.VM{})
		v.terminal.shrink()
		return err
	})
	if v.guest == nil {
		v.logf(LevelInfo, "VM %s: deleted", v.Name())
	}
}
