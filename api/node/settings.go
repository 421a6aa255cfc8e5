package node

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/settings"
	"ringo/internal/oplock"
)

var (
	// ErrChanged says that what is to be changed is not as who asks has seen it.
	ErrChanged = errors.New("somebody else has changed it")
	// ErrExists says that a VM of that name is there.
	ErrExists = errors.New("it exists already")
	// ErrOn says that a VM must be off.
	ErrOn = errors.New("it is on")
	// ErrNoSettings says that the node has no bundle, so that nothing can be defined.
	ErrNoSettings = errors.New("the node has no settings, because it was started without a bundle or with a broken one")
)

// definitions are the node's settings: one ringo.yaml, which begins as that of the
// bundle. A change is made in its text, judged as a bundle is, kept, and carried out.
type definitions struct {
	change oplock.Mutex // one change at a time; guards what follows
	tree   *settings.Tree
	with   *bundle.Bundle // what is in force
	left   []string       // VMs of the text that this node cannot have
	keeper *keeper
}

// Version names a state of a definition. Who changes one gives the version that he
// has seen.
func version(definition []byte) string {
	if definition == nil {
		return ""
	}
	sum := sha256.Sum256(definition)
	return hex.EncodeToString(sum[:8])
}

// secrets are those of ringo.yaml, which nobody is shown.
var secrets = settings.Secrets{List: "san", Keys: bundle.SecretKeys(), Mark: bundle.HiddenSecret}

// Text gives the node's ringo.yaml, without its secrets, and its version.
func (n *Node) Text() ([]byte, string, error) {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if n.defs.tree == nil {
		return nil, "", ErrNoSettings
	}
	text, err := secrets.Text(n.defs.tree)
	return text, version(text), err
}

// VMText gives a VM's definition as it stands in ringo.yaml, and its version.
func (n *Node) VMText(name string) ([]byte, string, error) {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if v, err := n.VM(name); err == nil && v.guest != nil {
		text := v.body.Load().text
		return text, version(text), nil
	}
	return n.defs.vm(name)
}

func (d *definitions) vm(name string) ([]byte, string, error) {
	if d.tree == nil {
		return nil, "", ErrNoSettings
	}
	text, err := d.tree.Get("vms", name)
	return text, version(text), err
}

// Any is the version of whoever wants a change whatever is there.
const Any = "*"

// Define makes a VM, or changes the one of that name. The definition is that of an
// entry of vms in ringo.yaml. seen is the version that it replaces, Any, or empty for
// a VM that must be new. A VM that is on is changed when it is turned on the next time.
func (n *Node) Define(name string, definition []byte, seen string) error {
	err := n.edit(name, seen, func(t *settings.Tree) error { return t.Put("vms", name, definition) })
	var wrong bundle.Problems
	if errors.As(err, &wrong) {
		return fmt.Errorf("VM %s is not as it can be defined: %w", name, wrong)
	}
	return err
}

// Delete takes a VM away, which must be off. Its disks stay where they are, but for
// those in RAM.
func (n *Node) Delete(name, seen string) error {
	if _, err := n.VM(name); err != nil {
		return err
	}
	return n.edit(name, seen, func(t *settings.Tree) error {
		t.Delete("vms", name)
		return nil
	})
}

// edit changes the definition of one VM.
func (n *Node) edit(name, seen string, change func(*settings.Tree) error) error {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if v, err := n.VM(name); err == nil && v.guest != nil {
		return fmt.Errorf("VM %s: %w", name, ErrForeign)
	}
	_, now, err := n.defs.vm(name)
	switch {
	case err != nil:
		return err
	case seen == "" && now != "":
		return fmt.Errorf("VM %s: %w", name, ErrExists)
	case seen != Any && seen != now:
		return fmt.Errorf("VM %s: %w: the change is for version %s, and it has version %s; look at it again", name, ErrChanged, seen, orNone(now))
	}
	return n.alter(change)
}

func orNone(version string) string {
	if version == "" {
		return "none, since it is gone"
	}
	return version
}

// Apply makes another ringo.yaml the node's. seen is the version that it replaces, or
// Any. Secrets that Text has hidden stay as they are.
func (n *Node) Apply(text []byte, seen string) error {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if n.defs.tree == nil {
		return ErrNoSettings
	}
	now, err := secrets.Text(n.defs.tree)
	if err != nil {
		return err
	}
	if v := version(now); seen != Any && seen != v {
		return fmt.Errorf("ringo.yaml: %w: the change is for version %s, and it has version %s", ErrChanged, seen, v)
	}
	text = secrets.Restore(text, n.defs.tree)
	if _, err := n.defs.with.With(text); err != nil {
		return err // in the words of this text and its lines
	}
	return n.alter(func(t *settings.Tree) error {
		next, err := settings.Read(text)
		if err == nil {
			*t = *next
		}
		return err
	})
}

// alter changes the text, judges it, keeps it, and carries it out. After an error all
// is as it was. The caller holds change.
func (n *Node) alter(change func(*settings.Tree) error) error {
	d := &n.defs
	text, err := d.tree.Text()
	if err != nil {
		return err
	}
	next, err := settings.Read(text)
	if err == nil {
		err = change(next)
	}
	if err == nil {
		text, err = next.Text()
	}
	if err != nil {
		return err
	}
	b, err := d.judge(text)
	if err != nil {
		return err
	}
	p, err := n.prepare(b)
	if err != nil {
		return err
	}
	if err := d.keeper.save(text, p.deleted()); err != nil {
		p.drop()
		return fmt.Errorf("the change is not made, since it cannot be kept: %w", err)
	}
	d.tree, d.with = next, b
	p.carryOut()
	n.trackDevices()
	return nil
}

// judge parses a text without the VMs that this node could not have from the start.
func (d *definitions) judge(text []byte) (*bundle.Bundle, error) {
	if len(d.left) == 0 {
		return d.with.With(text)
	}
	t, err := settings.Read(text)
	if err != nil {
		return nil, err
	}
	for _, name := range d.left {
		t.Delete("vms", name)
	}
	if text, err = t.Text(); err != nil {
		return nil, err
	}
	return d.with.With(text)
}

// plan is a change that is possible and not yet made.
type plan struct {
	n       *Node
	bundle  *bundle.Bundle
	vms     []*VM
	changed map[*VM]*body
	gone    []*VM
}

// prepare finds out what another ringo.yaml changes, and makes what can fail.
func (n *Node) prepare(b *bundle.Bundle) (*plan, error) {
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
		if err := v.retire(); err != nil {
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
		if on(v.machine().State()) {
			return fmt.Errorf("delete VM %s: %w; stop it first", v.Name(), ErrOn)
		}
		v.setDeleted(true)
		return nil
	})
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

// newest is the definition that was given last.
func (v *VM) newest() *bundle.VM {
	if next := v.Next(); next != nil {
		return next
	}
	return v.def()
}

// closeSettings gives the device of the settings back; they cannot be changed any more.
func (n *Node) closeSettings() {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if k := n.defs.keeper; k != nil {
		if err := k.close(); err != nil {
			n.log.Errorf("the node's settings: %v", err)
		}
	}
}

// fileOf is a file of the node's bundle.
func (n *Node) fileOf(name string) ([]byte, bool) {
	b := n.Bundle()
	if b == nil {
		return nil, false
	}
	return b.File(name)
}
