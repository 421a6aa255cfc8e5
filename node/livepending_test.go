package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/store"
)

// A VM's address is passed on to its successor, while the change of the VM itself waits for its next start.
func TestALiveRestartKeepsAVMWhoseAddressIsPromisedToAnother(t *testing.T) {
	const vms = "  - {name: old, memory: 8M, kernel: talk, nics: [{network: lan, mac: '02:00:00:00:00:01'}]}\n"
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
		r.start("old")
		r.requireMemory("old")
		const changed = "{name: old, memory: 8M, kernel: talk, nics: [{network: lan, mac: '02:00:00:00:00:02'}]}"
		require.NoError(t, r.Editor.Define("old", []byte(changed), store.Any))
		require.NotNil(t, r.vm("old").Next())
		const successor = "{name: new, memory: 8M, kernel: talk, autostart: false, nics: [{network: lan, mac: '02:00:00:00:00:01'}]}"
		require.NoError(t, r.Editor.Define("new", []byte(successor), ""))

		require.Empty(t, r.obstacles())
		r.cycle()
		r.requireContinued("old")
	})
}
