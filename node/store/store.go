package store

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/config/settings"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/internal/yamltext"
	"ringo/node/errdefs"
	"ringo/node/inventory"
	"ringo/node/log"
	"ringo/storage/state"
)

// ErrUnusable says that the settings on a disk cannot be used.
var ErrUnusable = errcode.Unavailable.New("the settings that this node has kept cannot be used", "the node's log says what is wrong with the disk of the settings")

// formatVersion is the value of record.Format.
const formatVersion = 1

// record is what the node writes on its disk. It has the node's ringo.yaml, and the bundle's ringo.yaml from which that
// was made, for a three-way merge with the next bundle. docs/internals/settings.md describes each key.
type record struct {
	Format     int         `yaml:"format"`
	Bundle     string      `yaml:"bundle,omitempty"`
	Node       string      `yaml:"node,omitempty"`
	Migrations []Migration `yaml:"journeys,omitempty"`

	// Versions that do not know the following keys skip them, and drop them when they write.
	Seal        string              `yaml:"seal,omitempty"` // see sealOf
	Inventory   inventory.Inventory `yaml:"inventory,omitempty"`
	Identities  Identities          `yaml:"identities,omitempty"` // the marks, below level 0.5
	IDs         Identities          `yaml:"ids,omitempty"`        // dormant below level 0.5
	NVRAM       nvrams              `yaml:"nvram,omitempty"`
	Access      string              `yaml:"access,omitempty"`       // an accessRecord in JSON
	Keys        string              `yaml:"keys,omitempty"`         // ringo.keys without users, since the last key rotation
	RotatedSeal string              `yaml:"rotated-seal,omitempty"` // the seal for a bundle with those keys
	Trial       *Trial              `yaml:"trial,omitempty"`
	Transfers   []Transfer          `yaml:"transfers,omitempty"`
	Running     []string            `yaml:"running,omitempty"`
	Tables      string              `yaml:"tables,omitempty"` // see sealedTables
	Level       release.Level       `yaml:"level,omitempty"`
	PoolSecrets string              `yaml:"pool-secrets,omitempty"` // see poolsecrets.go
	SingleDisk  bool                `yaml:"single-disk,omitempty"`  // the mirror has never had a second disk, so none is missing
	OwnKeys     string              `yaml:"own-keys,omitempty"`     // see ownkeys.go
}

// decode reads a record within limits: a guest may have written the disk that has the name in node.state.
func (r *record) decode(text []byte) error {
	return yamltext.Decode(text, yamltext.ConfigValues(text), r)
}

// identityTable returns the identities in a record. Only a record with a level has IDs.
func (r *record) identityTable() *identityTable {
	if r.Level < release.Level05 {
		return newIdentityTable(r.Level, r.Identities, r.IDs)
	}
	return newIdentityTable(r.Level, r.IDs, Identities{})
}

// Store writes the record. On a node without node.state it lasts until the node is powered off.
type Store struct {
	log    *log.Log
	config *Config
	bundle *bundle.Bundle // that the node was started with
	seal   string
	disk   state.Keeper // nil without node.state
	device io.Closer    // under disk

	mirror  atomic.Pointer[Mirror] // nil unless node.state is mirrored
	awaited *awaitedDisk           // nil unless the node has started with LoadKept

	nvramQueue nvramQueue
	flusher    flusher
	tables     sealedTables
	// These are read without mu, so that a disk that hangs does not hold logins up.
	level     atomic.Int32 // a release.Level
	access    atomic.Pointer[string]
	ownKeys   atomic.Pointer[string]       // replaced under mu
	keys      atomic.Pointer[storedKeys]   // replaced under mu
	transfers atomic.Pointer[[]Transfer]   // replaced under mu
	usable    atomic.Pointer[state.Keeper] // disk, unless err is set

	usage       atomic.Pointer[Usage]         // likewise; replaced under mu
	poolSecrets atomic.Pointer[string]        // likewise; replaced under mu
	identities  atomic.Pointer[identityTable] // likewise; replaced under mu, within a Tx

	mu         oplock.Mutex // one write at a time; guards what follows
	err        error        // why nothing may be written
	unsure     bool         // the last write has failed, so the disk may have its record or the one before
	warned     bool         // that nothing is stored
	text       pieces       // ringo.yaml as it was stored last
	migrations []Migration
	trial      *Trial
	running    []string
	inventory  inventory.Inventory
	nvram      nvrams // replaced, never changed
	singleDisk bool
}

// Err says why the store cannot be written; nil if it can.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// IsUsable reports whether the node has its settings, and not merely those of its bundle in their place. It waits for no
// disk.
func (s *Store) IsUsable() bool { return s.Device() == "" || s.usable.Load() != nil }

// Device is the name in node.state with which the node was started.
func (s *Store) Device() string { return s.bundle.Node.State }

// save stores a new ringo.yaml. deleted names the VMs that it no longer has, and stays reports whether a VM was there
// before and still is.
func (s *Store) save(text pieces, deleted []string, stays func(vm string) bool, ids Identities, r Rename) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.disk == nil && !s.warned {
		s.log.Warnf("what is changed on this node is lost when it is turned off; to keep it, name a disk or partition in ringo.yaml: node: {state: DEVICE}")
		s.warned = true
	}
	// Deleting a VM also ends the wait for its in-doubt migration.
	migrations := slices.DeleteFunc(slices.Clone(s.migrations), func(m Migration) bool {
		return m.Stage == InDoubt && slices.Contains(deleted, m.VM)
	})
	lastNVRAM, lastRunning := s.nvram, s.running
	s.nvram = s.nvram.only(stays)
	if r.From != "" {
		s.follow(r)
	}
	table := newIdentityTable(s.Level(), ids, s.identityTable().dormantAfter(stays, r))
	if err := s.writeWith(text, migrations, s.Level(), table); err != nil {
		s.nvram, s.running = lastNVRAM, lastRunning
		return err
	}
	s.text, s.migrations = text, migrations
	s.identities.Store(table)
	return nil
}

// follow files what the store has about a renamed VM under its new name. The caller holds mu, and has cloned s.nvram.
func (s *Store) follow(r Rename) {
	if text, ok := s.nvram[r.From]; ok {
		delete(s.nvram, r.From)
		s.nvram[r.To] = text
	}
	if i := slices.Index(s.running, r.From); i >= 0 {
		s.running = slices.Clone(s.running)
		s.running[i] = r.To
	}
}

// write puts the record on the disk, if there is one. The caller holds mu.
func (s *Store) write(text pieces, migrations []Migration) error {
	return s.writeWith(text, migrations, s.Level(), s.identityTable())
}

// writeWith writes a level and identities that are not in effect yet. Their readers take no lock, so they must not see
// a change that may still fail.
func (s *Store) writeWith(text pieces, migrations []Migration, level release.Level, table *identityTable) error {
	if s.disk == nil {
		s.noteUsage(0)
		return nil
	}
	marks, ids := Identities{}, table.byName
	if level < release.Level05 {
		marks, ids = table.byName, table.dormant
	}
	rotated := s.storedKeys()
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	r := record{
		Format: formatVersion, Migrations: migrations, NVRAM: s.nvram, PoolSecrets: s.poolSecretsText(),
		Seal: s.seal, Inventory: s.inventory, Identities: marks, IDs: ids, Access: s.accessText(),
		Keys: rotated.text, RotatedSeal: rotated.seal, Trial: s.trial, Transfers: s.Transfers(), Running: s.running, Level: level,
		SingleDisk: s.singleDisk, OwnKeys: s.OwnKeys(),
	}
	tables := s.tables.text()
	data, err := e.encode(r, s.bundle.Config(), text, tables)
	size := len(data)
	// Other nodes make the tables grow, and have them too. That must not keep this node from deleting a VM or storing a TPM.
	if err == nil && uint64(size) > s.disk.Capacity() && s.tables.canKeepStored() {
		tables = s.tables.stored
		data, err = e.encode(r, s.bundle.Config(), text, tables)
	}
	if err == nil {
		err = s.disk.Save(data)
		s.unsure = err != nil
	}
	if err != nil {
		return err
	}
	s.tables.stored, s.tables.storedSecret = tables, s.tables.secret
	s.noteUsage(size)
	return nil
}

// saveInventory stores the inventory. If that fails, it is stored with the next change.
func (s *Store) saveInventory(v inventory.Inventory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inventory = v
	if s.err != nil {
		return
	}
	if err := s.write(s.text, s.migrations); err != nil {
		s.log.Errorf("node.state: cannot store which devices the names in ringo.yaml mean: %v", err)
	}
}

// fail forbids all further writes if err is not nil, and returns err.
func (s *Store) fail(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err = errors.Join(s.err, err); s.err != nil {
		s.usable.Store(nil)
	}
	return err
}

func (s *Store) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = errdefs.ErrClosing
	s.usable.Store(nil)
	if s.disk == nil {
		return nil
	}
	s.disk = nil
	return s.device.Close()
}

// read returns the stored record; nil if there is none. Its ringo.yaml lacks the VMs that have
// migrated away or did not arrive in full.
func (s *Store) read() (*record, error) {
	if s.disk == nil || len(s.disk.Text()) == 0 {
		return nil, nil
	}
	var r record
	if err := r.decode(s.disk.Text()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	if r.Format != formatVersion {
		return nil, fmt.Errorf("%w: they have format %d, and this version of Ringo knows %d; start a later version", ErrUnusable, r.Format, formatVersion)
	}
	s.migrations = r.Migrations
	s.identities.Store(r.identityTable())
	s.nvram = r.NVRAM
	s.trial = r.Trial
	s.running = r.Running
	s.tables.sealed = []byte(strings.TrimSpace(r.Tables))
	s.tables.stored = s.tables.sealed
	s.noteUsage(len(s.disk.Text()))
	s.access.Store(&r.Access)
	s.ownKeys.Store(&r.OwnKeys)
	s.poolSecrets.Store(&r.PoolSecrets)
	s.transfers.Store(&r.Transfers)
	s.keys.Store(&storedKeys{r.Keys, r.RotatedSeal})
	t, err := settings.Read([]byte(r.Node))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	changed := false
	for _, m := range r.Migrations {
		if m.Stage == Receiving || m.Stage == Committed {
			changed = t.Delete("vms", m.VM) || changed
		}
	}
	if changed {
		text, err := t.Text()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
		}
		r.Node = string(text)
	}
	return &r, nil
}
