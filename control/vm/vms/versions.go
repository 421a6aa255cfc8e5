package vms

import (
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/node/vm"
)

// versions remembers the version of each VM. Computing one encodes the VM's definition, which is a third of a list's work.
// The zero value is ready for use by any goroutine.
type versions struct {
	mu     sync.Mutex
	byName map[string]knownVersion
}

type knownVersion struct {
	of      versioned
	version string
}

// definitions are those of a VM. A definition is replaced when it changes.
type definitions struct{ now, next *bundle.VM }

func definitionsOf(v *vm.VM) definitions { return definitions{v.Definition(), v.Next()} }

// versioned has all that a VM's version depends on.
type versioned struct {
	definitions
	keys    *keys.Node
	memory  uint64 // hot-add changes it in the description
	pending bool

	id, state, reason, failure string
	starts, ends, held         uint64
	restartAt                  time.Time
	reverting                  bool
}

// of returns the version of a VM's description, in one run of the node. from is what the description was made of, or zero
// if that is not certain.
func (c *versions) of(boot string, registry *users.Registry, x *v1.VM, st *vm.Status, from definitions) string {
	now := versioned{
		definitions: from, keys: registry.Keys(), memory: x.Definition.Memory, pending: x.Next != nil,
		id: x.ID, state: x.State, reason: x.Reason, failure: x.Failure,
		starts: st.Starts, ends: st.Ends, held: st.Held, restartAt: st.RestartAt, reverting: x.Reverting,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.byName[x.Name]; from.now != nil && known.of == now {
		return known.version
	}
	if c.byName == nil || len(c.byName) > 2*bundle.MaxVMs { // that drops the VMs that are gone
		c.byName = map[string]knownVersion{}
	}
	result := version.Of(boot, x.ID, x.Definition, x.Next, x.State, st.Starts, st.Ends, x.Reason, x.Failure, st.Held, x.RestartAt, x.Reverting)
	result = registry.Keyed(result)
	c.byName[x.Name] = knownVersion{now, result}
	return result
}
