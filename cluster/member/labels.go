package member

import (
	"maps"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/locked"
)

// Labels are the parts of an HA VM's definition that lists and rights need of every VM.
type Labels struct {
	Tags     []string
	Template bool
}

// labelCache saves parsing thousands of definitions for each list.
type labelCache struct {
	mu     sync.Mutex
	byKey  map[string]parsedLabels
	pruned int // its size after the last pruning
}

type parsedLabels struct {
	Labels
	definition string
	// parsed is kept only once DefinitionOf has asked for it. Most VMs run, and their own nodes describe them.
	parsed *bundle.VM
}

// LabelsOf returns the labels of an HA VM. They are empty if v is nil, or if this node cannot use its definition.
func (m *Member) LabelsOf(v *state.VM) Labels { return m.parse(v, false).Labels }

// DefinitionOf returns the definition of an HA VM, for a description. It is nil if v is, or if this node cannot use the
// definition. It must not be changed.
func (m *Member) DefinitionOf(v *state.VM) *bundle.VM { return m.parse(v, true).parsed }

func (m *Member) parse(v *state.VM, keep bool) parsedLabels {
	s := m.session()
	if s == nil || v == nil {
		return parsedLabels{}
	}
	c := &s.labels
	known := locked.Get(&c.mu, func() parsedLabels { return c.byKey[v.Key()] })
	if known.definition == v.Definition && (!keep || known.parsed != nil) {
		return known
	}
	d, err := m.c.Node.VMs.Validate(v.Name, []byte(v.Definition))
	if err != nil { // it may be valid after a change of the node's settings
		return parsedLabels{}
	}
	known = parsedLabels{Labels: Labels{d.Tags, d.Template}, definition: v.Definition}
	if keep {
		known.parsed = d
	}
	c.put(s, v.Key(), known)
	return known
}

// put adds an entry. It drops those of deleted VMs whenever the cache has doubled.
func (c *labelCache) put(s *session, key string, labels parsedLabels) {
	c.mu.Lock()
	if c.byKey == nil {
		c.byKey = map[string]parsedLabels{}
	}
	c.byKey[key] = labels
	prune := len(c.byKey) > 2*c.pruned+64
	c.mu.Unlock()
	if !prune {
		return
	}
	_, _ = agent.Read(s.agent, func(v agent.View) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		maps.DeleteFunc(c.byKey, func(key string, _ parsedLabels) bool { return v.VMs[key] == nil })
		c.pruned = len(c.byKey)
		return true
	})
}

// IsTemplate reports whether an HA VM is a template. v may be nil.
func (m *Member) IsTemplate(v *state.VM) bool {
	return v != nil && strings.Contains(v.Definition, "template") && m.LabelsOf(v).Template // the search saves parsing most
}
