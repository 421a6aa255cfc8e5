package member

import (
	"maps"
	"slices"
	"strings"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/yamltext"
	"ringo/storage/clusterpool"
)

// writerIndex finds the HA VM that writes to each cluster volume. It parses a definition only once.
type writerIndex struct {
	vms      map[string]clusterpool.Definition
	written  map[string][]string // by the VM's key
	byVolume map[string]clusterpool.Definition
	version  uint64 // the agent.View.VMVersion of vms
}

// stampDefinitions has the headers of the cluster volumes follow the definitions of their VMs. The caller
// holds redefining.
func (s *session) stampDefinitions() {
	type definitions struct {
		index   uint64
		version uint64
		vms     map[string]clusterpool.Definition // nil if no VM has changed
	}
	stamped := s.writers.version
	now, _ := agent.Read(s.agent, func(v agent.View) *definitions {
		switch {
		case v.Storage == nil:
			return nil
		case v.VMVersion == stamped:
			return &definitions{index: v.Index}
		}
		return &definitions{v.Index, v.VMVersion, definitionsOf(v.State)}
	})
	switch {
	case now == nil:
	case now.vms == nil:
		s.pools.ConfirmDefinitions(now.index)
	default:
		s.pools.SetDefinitions(now.index, s.writers.update(now.vms))
		s.writers.version = now.version
	}
}

// definitionsOf returns the definitions of the VMs that have cluster volumes, by key.
func definitionsOf(st *state.State) map[string]clusterpool.Definition {
	vms := make(map[string]clusterpool.Definition, len(st.VMs))
	for key, x := range st.VMs {
		if len(x.Volumes) > 0 && x.Replaces.VM == "" {
			vms[key] = clusterpool.DefinitionOf(x.Definition, x.Identity)
		}
	}
	return vms
}

// update returns the definitions by volume.
func (w *writerIndex) update(vms map[string]clusterpool.Definition) map[string]clusterpool.Definition {
	if w.byVolume != nil && maps.Equal(w.vms, vms) {
		return w.byVolume
	}
	next := writerIndex{vms: vms, written: map[string][]string{}, byVolume: map[string]clusterpool.Definition{}}
	for _, name := range slices.Sorted(maps.Keys(vms)) {
		next.written[name] = w.written[name]
		if w.vms[name] != vms[name] {
			next.written[name] = WrittenVolumes(vms[name].Text)
		}
		for _, volume := range next.written[name] {
			next.byVolume[volume] = vms[name]
		}
	}
	*w = next
	return w.byVolume
}

// WrittenVolumes reads the volumes that a valid definition writes to. Unlike a validation, that does not
// depend on the node's settings, so all nodes agree.
func WrittenVolumes(definition string) (volumes []string) {
	var d struct {
		Disks []struct {
			Volume   string
			ReadOnly string `yaml:"read-only"`
		}
	}
	text := []byte(definition)
	_ = yamltext.Decode(text, yamltext.ConfigValues(text), &d) // what could be read counts
	for _, k := range d.Disks {
		if k.Volume != "" && !slices.Contains([]string{"true", "yes", "on", "y"}, strings.ToLower(strings.TrimSpace(k.ReadOnly))) {
			volumes = append(volumes, strings.TrimSpace(k.Volume))
		}
	}
	return volumes
}
