package store

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/config/settings"
	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/log"
)

// ErrChanged says that a change is for another version than the current one.
var ErrChanged = errcode.Stale.New("somebody else has changed it", "look at it again")

// Any is the version for a change that replaces whatever is there.
const Any = "*"

// Version names the content of a definition or of ringo.yaml.
func Version(text []byte) string {
	if text == nil {
		return ""
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// Secrets describes the values in ringo.yaml that nobody is shown.
var Secrets = settings.Secrets{Lists: []string{"san", "shares"}, Keys: bundle.SecretKeys(), Mark: bundle.HiddenSecret}

// Config is a node's configuration. Any goroutine may use it.
type Config struct {
	// HasClusterPool reports whether the node's cluster has a pool. It is set before Load.
	HasClusterPool func(name string) bool

	store   Store
	current atomic.Pointer[bundle.Bundle] // nil before Load
	values  atomic.Int64                  // in the YAML of current; 0 if they were not counted
	changed wait.Signal

	mu      oplock.Mutex // held by a Tx; guards what follows, and changes of current
	tree    *settings.Tree
	index   *settings.Index // of the VMs of tree; nil until DraftVM needs it
	invalid []string        // VMs of the tree that are not valid with this bundle, and so not in current
}

// New makes the configuration of a node that has no bundle yet.
func New(l *log.Log) *Config {
	c := &Config{store: Store{log: l}}
	c.store.config = c
	return c
}

// Values returns an upper bound of the values in ringo.yaml, if its last change has counted them.
func (c *Config) Values() (n int, known bool) {
	n = int(c.values.Load())
	return n, n != 0
}

// knowsPool reports whether VMs may name a pool that ringo.yaml does not define. Those that were stored
// or are in effect keep theirs, since the node does not know its cluster at once, and may leave it.
func (c *Config) knowsPool(name string) bool {
	b := c.Bundle()
	if b == nil || c.HasClusterPool != nil && c.HasClusterPool(name) {
		return true
	}
	inPool := func(volume string) bool { return strings.HasPrefix(volume, name+"/") }
	return !slices.ContainsFunc(b.Pools, func(p bundle.Pool) bool { return p.Name == name }) &&
		slices.ContainsFunc(b.VMs, func(v bundle.VM) bool { return slices.ContainsFunc(v.Volumes(), inPool) })
}

// Store is what the node keeps on its disk.
func (c *Config) Store() *Store { return &c.store }

// Bundle is the configuration in effect, with the files of the node's bundle; nil before Load.
func (c *Config) Bundle() *bundle.Bundle { return c.current.Load() }

// Watch fires when Bundle has changed.
func (c *Config) Watch() *wait.Watch { return c.changed.Watch() }

// Node is the section node of ringo.yaml.
func (c *Config) Node() bundle.Node {
	if b := c.Bundle(); b != nil {
		return b.Node
	}
	return bundle.Node{Name: "ringo"}
}

// Text returns ringo.yaml without its secrets, and its version.
func (c *Config) Text() ([]byte, string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tree == nil {
		return nil, "", errdefs.ErrNoSettings
	}
	text, err := Secrets.Text(c.tree)
	return text, Version(text), err
}

// Validate says what is wrong with a ringo.yaml.
func (c *Config) Validate(text []byte) error {
	_, err := c.Parse(text)
	return err
}

// Parse reads a ringo.yaml whose secrets may be hidden, as Text hides them.
func (c *Config) Parse(text []byte) (*bundle.Bundle, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tree == nil {
		return nil, errdefs.ErrNoSettings
	}
	return c.Bundle().With(Secrets.Restore(text, c.tree))
}

// FileChecksum is the SHA-256 of a file of the bundle, by which nodes and snapshots compare it.
func (c *Config) FileChecksum(name string) (sum string, ok bool) {
	var data []byte
	if b := c.Bundle(); b != nil {
		data, ok = b.File(name)
	}
	hash := sha256.Sum256(data)
	return hex.EncodeToString(hash[:]), ok
}

// WouldReturn returns why a VM that was given to another node or to the cluster would be here again
// after a restart of this node, and so run twice; empty if it would not.
func (c *Config) WouldReturn(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.store
	if s.disk != nil || !slices.ContainsFunc(s.bundle.VMs, func(v bundle.VM) bool { return v.Name == name }) {
		return ""
	}
	return "this node's bundle defines it, and the node keeps no changes, so that it would start the VM again after a restart; name a disk for them in ringo.yaml: node: {state: DEVICE}"
}

// Close gives the store's device back. Nothing can be changed afterwards.
func (c *Config) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.store.close()
}

// Is reports whether a text is the present ringo.yaml, with its secrets or with their marks.
func (c *Config) Is(text []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tree == nil {
		return false
	}
	now, err := c.tree.Text()
	t, wrong := settings.Read(Secrets.Restore(text, c.tree))
	if err != nil || wrong != nil {
		return false
	}
	text, err = t.Text()
	return err == nil && string(text) == string(now)
}
