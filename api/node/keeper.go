package node

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/settings"
	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/qos"
	"ringo/storage/state"
)

// ErrKept says that the settings on a disk cannot be used.
var ErrKept = errors.New("the settings that this node has kept cannot be used")

// keptVersion is that of the text in the store.
const keptVersion = 1

// kept is what the node writes on its disk: its ringo.yaml, and that of the bundle
// from which it was made, to find out later who has changed what.
type kept struct {
	Format int    `yaml:"format"`
	Bundle string `yaml:"bundle"`
	Node   string `yaml:"node"`
	// Journeys are those that another node may still ask for, or this one.
	Journeys []journey `yaml:"journeys,omitempty"`
	// Versions that do not know the following keys skip them, and drop them when they write.
	Seal       string     `yaml:"seal,omitempty"` // see sealOf
	Inventory  inventory  `yaml:"inventory,omitempty"`
	Identities identities `yaml:"identities,omitempty"`
}

// keeper writes settings to a disk, or knows why it does not.
type keeper struct {
	log    *Log
	store  *state.Store
	device block.Disk
	seal   string
	first  *bundle.Bundle // that the node was started with
	said   bool           // that nothing is kept

	mu         oplock.Mutex // guards what follows, and one write at a time
	why        error        // nothing may be written
	text       []byte       // the node's ringo.yaml as it was kept last
	journeys   []journey
	inventory  inventory
	identities identities // replaced only by who holds change too
}

// save keeps the settings, in which some VMs are not any more. Without a place for them
// they last until the node is turned off, which is said once.
func (k *keeper) save(text []byte, deleted []string, ids identities) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.why != nil {
		return k.why
	}
	if k.store == nil && !k.said {
		k.log.Warnf("what is changed on this node is lost when it is turned off; to keep it, name a disk or partition in ringo.yaml: node: {state: DEVICE}")
		k.said = true
	}
	// Who deletes a VM whose fate another node knows does not wait for that any more.
	journeys := slices.DeleteFunc(slices.Clone(k.journeys), func(j journey) bool {
		return j.Stage == stageLeaves && slices.Contains(deleted, j.VM)
	})
	last := k.identities
	k.identities = ids
	if err := k.write(text, journeys); err != nil {
		k.identities = last
		return err
	}
	k.text, k.journeys = text, journeys
	return nil
}

// write puts all on the disk, if there is one. The caller holds mu.
func (k *keeper) write(text []byte, journeys []journey) error {
	if k.store == nil {
		return nil
	}
	data, err := yaml.Dump(kept{
		Format: keptVersion, Bundle: string(k.first.Config()), Node: string(text), Journeys: journeys,
		Seal: k.seal, Inventory: k.inventory, Identities: k.identities,
	}, yaml.WithLineWidth(-1))
	if err != nil {
		return err
	}
	return k.store.Save(data)
}

// saveInventory stores what the node knows of its disks. It counts even if that fails, and is
// then stored with the next change.
func (k *keeper) saveInventory(v inventory) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inventory = v
	if k.why != nil {
		return
	}
	if err := k.write(k.text, k.journeys); err != nil {
		k.log.Errorf("node.state: cannot store which devices the names in ringo.yaml mean: %v", err)
	}
}

// refuse lets nothing be written any more, and gives the reason back.
func (k *keeper) refuse(why error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.why = errors.Join(k.why, why)
	return why
}

// close gives the device back.
func (k *keeper) close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.why = ErrClosing
	if k.store == nil {
		return nil
	}
	k.store = nil
	return k.device.Close()
}

// load gives what was kept; nil if there is nothing. VMs that did not come, or have left,
// are not in it.
func (k *keeper) load() (*kept, error) {
	if k.store == nil || len(k.store.Text()) == 0 {
		return nil, nil
	}
	var v kept
	if err := yaml.Load(k.store.Text(), &v); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKept, err)
	}
	if v.Format != keptVersion {
		return nil, fmt.Errorf("%w: they have format %d, and this version of Ringo knows %d; start a later version", ErrKept, v.Format, keptVersion)
	}
	k.journeys, k.identities = v.Journeys, v.Identities
	t, err := settings.Read([]byte(v.Node))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKept, err)
	}
	away := false
	for _, j := range v.Journeys {
		if j.Stage == stageComes || j.Stage == stageLeft {
			away = t.Delete("vms", j.VM) || away
		}
	}
	if away {
		text, err := t.Text()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrKept, err)
		}
		v.Node = string(text)
	}
	return &v, nil
}

// openKeeper finds the settings on the device that ringo.yaml names. An empty device
// gets a place for them.
func (n *Node) openKeeper(b *bundle.Bundle) *keeper {
	k := &keeper{log: &n.log, first: b}
	name := b.Node.State
	if name == "" {
		return k
	}
	k.seal = sealOf(b)
	at, err := n.drives.findSettings(name, k.seal)
	var d block.Disk
	if err == nil {
		d, err = n.drives.openAt(n.recallDisks(at), "the node's settings", false)
	}
	if err == nil {
		k.store, err = openStore(qos.Priority(d))
		if k.store == nil {
			err = errors.Join(err, d.Close())
		}
	}
	if err != nil {
		err = fmt.Errorf("node.state: %s: %w", name, err)
		n.log.Errorf("%v", err)
	}
	if k.store == nil {
		k.why = err
	}
	k.device = d
	return k
}

// recallDisks gives the disks the names that the settings in a location remember, and returns
// that location with its disk's new name.
func (n *Node) recallDisks(at location) location {
	var v kept
	if text, _ := readStored(at); yaml.Load(text, &v) != nil || v.Format != keptVersion {
		return at // load reports it
	}
	i := slices.IndexFunc(n.drives.disks(), func(d HostDisk) bool { return d.Name == at.disk.Name })
	if renamed := n.drives.recall(v.Inventory); len(renamed) > 0 {
		n.log.Warnf("the machine's disks have changed, and those in ringo.yaml keep their names: %s", strings.Join(renamed, ", "))
	}
	return location{&n.drives.disks()[i], at.partition}
}

func openStore(d block.Disk) (*state.Store, error) {
	s, err := readStore(d)
	if !errors.Is(err, state.ErrNone) {
		return s, err
	}
	if err := empty(d); err != nil {
		return nil, fmt.Errorf("%w; no settings of a node are there, and nothing is overwritten; clear it or name another device", err)
	}
	return state.Create(d)
}

// restore finds the settings that count: those of the bundle, with what was changed on
// this node. What the node cannot have is left out, and the error says why.
func (n *Node) restore(b *bundle.Bundle) (*bundle.Bundle, error) {
	d := &n.defs
	d.change.Lock()
	defer d.change.Unlock()
	d.keeper, d.with = n.openKeeper(b), b
	d.keeper.text, d.keeper.inventory = b.Config(), n.drives.inventory()
	n.drives.known.save = d.keeper.saveInventory
	var err error
	if d.tree, err = settings.Read(b.Config()); err != nil {
		return b, err
	}
	old, err := d.keeper.load()
	n.drives.known.lost = b.Node.State != "" && (d.keeper.store == nil || err != nil)
	if old == nil || err != nil {
		return b, d.keeper.refuse(err)
	}
	merged, err := n.merge(old, b)
	if err != nil {
		return b, d.keeper.refuse(fmt.Errorf("%w: %w", ErrKept, err))
	}
	with, left, err := fit(b, merged)
	if with == nil {
		return b, d.keeper.refuse(fmt.Errorf("%w: %w", ErrKept, err))
	}
	text, textErr := merged.Text()
	if textErr != nil {
		return b, d.keeper.refuse(fmt.Errorf("%w: %w", ErrKept, textErr))
	}
	d.keeper.text, d.tree, d.with, d.left = text, merged, with, left
	if old.Seal != d.keeper.seal {
		d.keeper.saveInventory(n.drives.inventory())
	}
	return with, err
}

// merge joins what was kept with a bundle, and says what differs.
func (n *Node) merge(old *kept, b *bundle.Bundle) (*settings.Tree, error) {
	base, err1 := settings.Read([]byte(old.Bundle))
	node, err2 := settings.Read([]byte(old.Node))
	now, err3 := settings.Read(b.Config())
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	merged, differs := settings.Merge(base, node, now)
	var own, both []string
	for _, d := range differs {
		if own = append(own, d.Where); d.Both {
			both = append(both, d.Where)
		}
	}
	if len(own) > 0 {
		n.log.Infof("changed on this node, and so not as in its bundle: %s", strings.Join(own, ", "))
	}
	if len(both) > 0 {
		n.log.Warnf("the bundle has changed this too, and what was changed on the node counts: %s", strings.Join(both, ", "))
	}
	return merged, nil
}

// fit parses settings, without the VMs that cannot be had with the files of a bundle.
// They are named, and the error says why; no bundle means that more is wrong.
func fit(b *bundle.Bundle, t *settings.Tree) (with *bundle.Bundle, left []string, err error) {
	text, err := t.Text()
	if err != nil {
		return nil, nil, err
	}
	with, err = b.With(text)
	var wrong bundle.Problems
	if err == nil || !errors.As(err, &wrong) {
		return with, nil, err
	}
	left = t.Names("vms", wrong.VMs())
	rest, readErr := settings.Read(bytes.Clone(text))
	if readErr != nil || len(left) == 0 {
		return nil, nil, err
	}
	for _, name := range left {
		rest.Delete("vms", name)
	}
	if text, readErr = rest.Text(); readErr == nil {
		with, readErr = b.With(text)
	}
	if readErr != nil {
		return nil, nil, errors.Join(err, readErr)
	}
	return with, left, fmt.Errorf("left out, until they are mended: %s:\n%w", strings.Join(left, ", "), err)
}
