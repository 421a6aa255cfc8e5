package node

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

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
// New NICs get random MAC addresses.
func (n *Node) Define(name string, definition []byte, seen string) error {
	return n.define(name, definition, seen, 0)
}

// editMode says in what a change differs from a user's.
type editMode int

const (
	keepMACs     editMode = 1 << iota // the definition is that of a VM that has run with it
	keepIdentity                      // the VM goes to the cluster or comes back from it
)

// TakeOver defines a VM that was the cluster's. It keeps its MAC addresses and its snapshots.
func (n *Node) TakeOver(name string, definition []byte) error {
	return n.define(name, definition, "", keepMACs|keepIdentity)
}

// HandOver is Delete for a VM that lives on as the cluster's.
func (n *Node) HandOver(name string) error { return n.remove(name, Any, keepIdentity) }

func (n *Node) define(name string, definition []byte, seen string, mode editMode) error {
	err := n.edit(name, seen, mode, func(t *settings.Tree) error { return t.Put("vms", name, definition) })
	var wrong bundle.Problems
	if errors.As(err, &wrong) {
		return fmt.Errorf("VM %s is not as it can be defined: %w", name, wrong)
	}
	return err
}

// Delete takes a VM away, which must be off. Its disks stay where they are, but for
// those in RAM.
func (n *Node) Delete(name, seen string) error { return n.remove(name, seen, 0) }

func (n *Node) remove(name, seen string, mode editMode) error {
	if _, err := n.VM(name); err != nil {
		return err
	}
	return n.edit(name, seen, mode, func(t *settings.Tree) error {
		t.Delete("vms", name)
		return nil
	})
}

// edit changes the definition of one VM.
func (n *Node) edit(name, seen string, mode editMode, change func(*settings.Tree) error) error {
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
	return n.alter(mode, change)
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
	change, err := n.defs.replacement(text, seen)
	if err != nil {
		return err
	}
	return n.alter(0, change)
}

// Preview says what Apply would change, or why it would refuse.
func (n *Node) Preview(text []byte, seen string) ([]settings.Change, error) {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	change, err := n.defs.replacement(text, seen)
	if err != nil {
		return nil, err
	}
	next, _, b, err := n.defs.draft(0, change)
	if err != nil {
		return nil, err
	}
	p, err := n.prepare(b, (*VM).deletable)
	if err != nil {
		return nil, err
	}
	p.drop()
	return settings.Diff(n.defs.tree, next), nil
}

// replacement checks a whole ringo.yaml, and gives the change to it.
func (d *definitions) replacement(text []byte, seen string) (func(*settings.Tree) error, error) {
	if d.tree == nil {
		return nil, ErrNoSettings
	}
	now, err := secrets.Text(d.tree)
	if err != nil {
		return nil, err
	}
	if seen != Any && seen != version(now) {
		return nil, fmt.Errorf("ringo.yaml: %w since it was read", ErrChanged)
	}
	text = secrets.Restore(text, d.tree)
	if _, err := d.with.With(text); err != nil {
		return nil, err // in the words of this text and its lines
	}
	return func(t *settings.Tree) error {
		next, err := settings.Read(text)
		if err == nil {
			*t = *next
		}
		return err
	}, nil
}

// draft changes a copy of the text and judges it.
func (d *definitions) draft(mode editMode, change func(*settings.Tree) error) (next *settings.Tree, text []byte, b *bundle.Bundle, err error) {
	if text, err = d.tree.Text(); err == nil {
		next, err = settings.Read(text)
	}
	if err == nil {
		err = change(next)
	}
	judge := func() {
		if text, err = next.Text(); err == nil {
			b, err = d.judge(text)
		}
	}
	if err == nil {
		judge()
	}
	if err == nil && mode&keepMACs == 0 && assignMACs(next, d.with.VMs, b.VMs) {
		judge()
	}
	return next, text, b, err
}

// alter changes the text, judges it, keeps it, and carries it out. After an error all
// is as it was. The caller holds change.
func (n *Node) alter(mode editMode, change func(*settings.Tree) error) error {
	d := &n.defs
	next, text, b, err := d.draft(mode, change)
	if err != nil {
		return err
	}
	p, err := n.prepare(b, (*VM).retire)
	if err != nil {
		return err
	}
	var renew []string
	if mode&keepIdentity == 0 {
		renew = append(p.deleted(), created(d.with, b)...)
	}
	if err := d.keeper.save(text, p.deleted(), n.renewed(renew)); err != nil {
		p.drop()
		return fmt.Errorf("the change is not made, since it cannot be kept: %w", err)
	}
	d.tree, d.with = next, b
	p.carryOut()
	n.trackDevices()
	return nil
}

// created are the names of the VMs that only next has.
func created(last, next *bundle.Bundle) (names []string) {
	had := map[string]bool{}
	for i := range last.VMs {
		had[last.VMs[i].Name] = true
	}
	for i := range next.VMs {
		if name := next.VMs[i].Name; !had[name] {
			names = append(names, name)
		}
	}
	return names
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
