package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/inventory"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/qos"
	"ringo/storage/state"
)

// Load puts a bundle into effect, with the changes that the node has stored. It is called once,
// before any disk is opened. The error says what was left out.
func (c *Config) Load(b *bundle.Bundle, disks *hostdisk.Disks, inv *inventory.Current) error {
	return c.load(b, inv, func() (created bool) {
		s := &c.store
		var err error
		s.disk, s.device, created, err = s.open(disks)
		if s.disk == nil {
			s.err = err
		}
		return created
	})
}

// load calls open if the bundle has a node.state. open gives the store its disk, or its error.
func (c *Config) load(b *bundle.Bundle, inv *inventory.Current, open func() (created bool)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	b = b.AllowPools(c.knowsPool)
	s, merged := &c.store, b
	var old *record
	defer func() {
		c.current.Store(merged)
		c.identifyAtStart(old)
	}()
	s.bundle = b
	created := false
	if b.Node.State != "" {
		s.seal = sealOf(b)
		created = open()
	}
	if s.disk != nil {
		s.usable.Store(new(s.disk))
		s.singleDisk = IsMirrorName(b.Node.State) && isSingleDisk(s.disk.Text())
	}
	s.text, s.inventory, inv.Save = pieces{b.Config()}, inv.Get(), s.saveInventory
	var err error
	if c.tree, err = settings.Read(b.Config()); err != nil {
		return err
	}
	old, err = s.read()
	inv.Lost = b.Node.State != "" && (s.disk == nil || err != nil)
	if created {
		s.saveInventory(inv.Get()) // it stores the newest level; an empty store would count as an earlier release's
	} else if inv.Lost {
		s.level.Store(unknownLevel)
	} else if s.disk != nil {
		s.level.Store(int32(s.levelOf(old)))
	}
	if old == nil || err != nil {
		return s.fail(err)
	}
	tree, err := s.merge(old, b)
	if err != nil {
		return s.fail(fmt.Errorf("%w: %w", ErrUnusable, err))
	}
	text, err := tree.Text()
	if err != nil {
		return s.fail(fmt.Errorf("%w: %w", ErrUnusable, err))
	}
	valid, invalid, err := parseValid(b, tree, text)
	if valid == nil {
		return s.fail(fmt.Errorf("%w: %w", ErrUnusable, err))
	}
	s.text = pieces{text}
	c.tree = tree
	c.invalid = invalid
	merged = valid
	if old.Seal != s.seal {
		s.saveInventory(inv.Get())
	}
	return err
}

// open finds the store on the device in node.state, and creates one on an empty device. It logs its error. A store with
// a damaged slot has one, and can be used all the same.
func (s *Store) open(disks *hostdisk.Disks) (disk state.Keeper, device io.Closer, created bool, err error) {
	name := s.Device()
	if IsMirrorName(name) {
		disk, device, err = s.openMirror(disks)
	} else {
		disk, device, created, err = s.openDevice(disks, name)
	}
	if err != nil {
		err = fmt.Errorf("node.state: %s: %w", name, err)
		s.log.Errorf("%v", err)
	}
	return disk, device, created && err == nil, err
}

// user is the name under which the node claims the device of node.state.
const user = "the node's settings"

func (s *Store) openDevice(disks *hostdisk.Disks, name string) (_ state.Keeper, device io.Closer, created bool, _ error) {
	at, err := findDevice(disks, name, s.seal)
	if err != nil {
		return nil, nil, false, err
	}
	d, err := disks.Open(s.restoreNames(disks, at), user, false)
	if err != nil {
		return nil, nil, false, err
	}
	disk, created, err := openOrCreate(qos.Priority(d))
	if disk == nil {
		return nil, nil, false, errors.Join(err, d.Close())
	}
	return disk, d, created, err
}

// restoreNames gives the disks the names that the record in a location remembers, and returns
// that location with its disk's new name.
func (s *Store) restoreNames(disks *hostdisk.Disks, at hostdisk.Location) hostdisk.Location {
	var r record
	if text, _ := readStored(at); r.decode(text) != nil || r.Format != formatVersion {
		return at // read reports it
	}
	at, renamed := disks.RestoreNames(r.Inventory, at)
	if len(renamed) > 0 {
		s.log.Warnf("the machine's disks have changed, and those in ringo.yaml or in cluster pools keep their names: %s", strings.Join(renamed, ", "))
	}
	return at
}

func openOrCreate(d block.Disk) (_ *state.Store, created bool, _ error) {
	s, err := readStore(d)
	if !errors.Is(err, state.ErrNone) {
		return s, false, err
	}
	if err := hostdisk.CheckEmpty(d); err != nil {
		return nil, false, fmt.Errorf("%w; no settings of a node are there, and nothing is overwritten; clear it or name another device", err)
	}
	if s, err = state.Create(d); err != nil {
		return nil, false, err
	}
	return s, true, errors.Join(s.WriteSpare(make([]byte, s.SpareSize()), 0), s.WriteCache(nil), state.EraseLog(s)) // a wiped device has old logs and plots
}

// merge applies the node's stored changes to a bundle, and logs them.
func (s *Store) merge(old *record, b *bundle.Bundle) (*settings.Tree, error) {
	base, err1 := settings.Read([]byte(old.Bundle))
	node, err2 := settings.Read([]byte(old.Node))
	now, err3 := settings.Read(b.Config())
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	merged, differs := settings.Merge(base, node, now)
	var own, both []string
	for _, d := range differs {
		own = append(own, d.Where)
		if d.Both {
			both = append(both, d.Where)
		}
	}
	if len(own) > 0 {
		s.log.Infof("changed on this node, and so not as in its bundle: %s", strings.Join(own, ", "))
	}
	if len(both) > 0 {
		s.log.Warnf("the bundle has changed this too, and what was changed on the node counts: %s", strings.Join(both, ", "))
	}
	return merged, s.keepVMsWithTPM(node, merged)
}

// parseValid parses a tree's text without the VMs that are not valid with the files of a bundle.
// The error says what is wrong with those. If more is wrong, there is no result.
func parseValid(b *bundle.Bundle, t *settings.Tree, text []byte) (valid *bundle.Bundle, invalid []string, err error) {
	valid, err = b.WithGenerated(text)
	wrong, ok := errors.AsType[bundle.Problems](err)
	if !ok {
		return valid, nil, err
	}
	if invalid = t.Names("vms", wrong.VMs()); len(invalid) == 0 {
		return nil, nil, err
	}
	rest, restErr := without(bytes.Clone(text), invalid)
	if restErr == nil {
		valid, restErr = b.WithGenerated(rest)
	}
	if restErr != nil {
		return nil, nil, errors.Join(err, restErr)
	}
	return valid, invalid, fmt.Errorf("left out, until they are fixed: %s:\n%w", strings.Join(invalid, ", "), err)
}
