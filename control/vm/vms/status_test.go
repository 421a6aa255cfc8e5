package vms

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/node/vm"
)

func TestStatus(t *testing.T) {
	soon := time.Now()
	here := func(s vm.Status) situation { return situation{here: &s} }
	deadline := hv.Reason{Cause: hv.CauseDeadline}
	off, running := v1.VM{State: v1.StateStopped}, v1.VM{State: v1.StateRunning}
	wanted, refused := &state.VM{}, &state.VM{Refused: map[string]string{"a": "no disk"}}
	for name, c := range map[string]struct {
		vm            v1.VM
		situation     situation
		state, reason string
	}{
		"never ran":       {v1.VM{State: v1.StateCreated}, here(vm.Status{}), "stopped", ""},
		"stopped by hand": {v1.VM{State: v1.StateStopped, Reason: hv.CauseStop.String()}, situation{}, "stopped", ""},
		"failed start":    {v1.VM{State: v1.StateCreated, Failure: "no disk", RestartAt: &soon}, here(vm.Status{}), "start-failed", "no disk"},
		"restarts":        {v1.VM{State: v1.StateStopped, Reason: "triple fault", RestartAt: &soon}, situation{}, "starting", "last end: triple fault"},
		"hibernated":      {v1.VM{State: v1.StateStopped, Hibernated: true}, situation{}, "hibernated", ""},
		"template":        {v1.VM{State: v1.StateCreated, Failure: "a template", Definition: v1.Definition{Template: true}}, situation{}, "template", ""},

		"lease ends in a migration": {v1.VM{State: v1.StatePaused}, here(vm.Status{State: hv.StatePaused, Reason: deadline, MigratingTo: "b"}), "paused", v1.ReasonNoQuorum},
		"lease ends on 0.4":         {v1.VM{State: v1.StatePaused, Reason: deadline.String()}, situation{}, "paused", v1.ReasonNoQuorum},
		"migrates":                  {running, here(vm.Status{State: hv.StateRunning, MigratingTo: "b"}), "migrating", "to b"},
		"waits in a migration":      {v1.VM{State: v1.StateRunning, Waiting: v1.WaitingForMemory}, here(vm.Status{MigratingTo: "b"}), "waiting", "for memory"},
		"arrives":                   {v1.VM{State: v1.StateCreated, Protected: true}, here(vm.Status{Arriving: true}), "migrating", "from another node"},

		"HA, has a node":      {v1.VM{State: v1.StateCreated, Protected: true}, here(vm.Status{}), "starting", ""},
		"HA, being placed":    {off, situation{wanted: wanted}, "starting", ""},
		"HA, without quorum":  {off, situation{wanted: wanted, noQuorum: true}, "waiting", v1.ReasonNoQuorum},
		"HA, too large":       {off, situation{wanted: wanted, unplaced: "finds no node"}, "waiting", "finds no node"},
		"HA, refused":         {off, situation{wanted: refused, unplaced: "finds no node"}, "start-failed", "finds no node"},
		"HA, being backed up": {off, situation{wanted: refused, unplaced: "in use by readers on a"}, "waiting", "in use by readers on a"},
		"HA, node is lost":    {v1.VM{State: v1.StateUnknown, Reason: "silent"}, situation{wanted: wanted, unplaced: "finds no node"}, "unknown", "silent; it finds no node"},
	} {
		require.Equal(t, v1.VMStatus{State: c.state, Reason: c.reason}, statusOf(&c.vm, c.situation), name)
	}
}
