package console

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestAuditEntryHasTheIDOfItsVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, newNode(t, "vms: [{name: web, memory: 8M, kernel: talk}]"))
		r.step("start")
		r.step(`type vm start web\r`)
		identity, err := r.node.VMs.Identity("web")
		require.NoError(t, err)
		require.NotEmpty(t, identity.ID())
		e := r.node.Audit.List(v1.AuditQuery{Action: "vm start"})[0]
		require.Equal(t, []string{"web", string(identity.ID())}, []string{e.VM, e.VMID})
	})
}
