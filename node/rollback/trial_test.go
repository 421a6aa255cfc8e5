package rollback_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/rollback"
)

const mib = 1 << 20

// managed is a machine with a management network, whose trials are short.
type managed struct {
	*node.Node
	t       *testing.T
	machine *nodetest.Machine
}

func newManaged(t *testing.T) *managed {
	t.Parallel()
	m := &managed{t: t, machine: nodetest.NewMachine(t, 64*mib)}
	m.machine.AddDisk(mib)
	m.boot(time.Hour)
	return m
}

func (m *managed) boot(limit time.Duration) {
	if m.Node != nil {
		require.NoError(m.t, m.Close())
	}
	here, _ := nodetest.Patches()
	h := m.machine.Host
	h.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: here[0]}}
	n, err := node.New(h)
	require.NoError(m.t, err)
	m.t.Cleanup(func() { require.NoError(m.t, n.Close()) })
	m.Node = n
	n.Rollback.SetTimes(rollback.Times{Limit: limit})
	require.NoError(m.t, n.Load(nodetest.Bundle(m.t, "node: {state: sdb}\nvms: [{name: web, memory: 8M, kernel: talk}]\n"+
		"networks: [{name: lan, uplinks: [eth0], addresses: 10.0.0.1/24, roles: [management]}]")))
	l, err := n.Networks.Listen(bundle.RoleManagement, 443)
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = l.Close() })
}

func (m *managed) await(state rollback.State, address string) {
	m.t.Helper()
	require.Eventually(m.t, func() bool { return m.Rollback.Status().State != rollback.OnTrial }, time.Minute, 10*time.Millisecond)
	m.Config.Lock().Unlock() // a rollback holds it until ringo.yaml is stored
	require.Equal(m.t, []any{state, address}, []any{m.Rollback.Status().State, m.Networks.Addresses(bundle.RoleManagement)[0].String()})
}

func TestTrialOutlastsARestart(t *testing.T) {
	m := newManaged(t)
	require.NoError(t, nodetest.Replace(t, m.Node, "10.0.0.1", "10.0.0.2"))
	m.boot(0)
	m.await(rollback.RolledBack, "10.0.0.1")
	m.boot(time.Hour)
	m.await(rollback.Kept, "10.0.0.1")

	require.NoError(t, nodetest.Replace(t, m.Node, "10.0.0.1", "10.0.0.3"))
	m.boot(time.Hour)
	m.Rollback.Reached()
	m.await(rollback.Kept, "10.0.0.3")
	m.boot(0)
	m.await(rollback.Kept, "10.0.0.3")
}

// TestRollbackThatCannotBeStored: a VM depends on the change, so ringo.yaml keeps it.
func TestRollbackThatCannotBeStored(t *testing.T) {
	m := newManaged(t)
	m.Rollback.SetTimes(rollback.Times{})
	require.NoError(t, nodetest.Replace(t, m.Node, "10.0.0.1", "10.0.0.2", "[management]", "[management, guests]", "talk", "talk, nics: [{network: lan}]"))
	m.await(rollback.RolledBack, "10.0.0.1")
	require.NoError(t, nodetest.Replace(t, m.Node, "networks: [", "networks: [{name: lab}, "))
	m.await(rollback.RolledBack, "10.0.0.1")
	m.boot(0)
	m.await(rollback.RolledBack, "10.0.0.1")
}

// TestRollbackKeepsTheSwitchOfAVM: a VM comes with a network that takes the management uplink.
func TestRollbackKeepsTheSwitchOfAVM(t *testing.T) {
	t.Parallel()
	here, _ := nodetest.Patches()
	m := nodetest.NewMachine(t, 64*mib)
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: here[0]}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: here[1]}}
	n, err := m.NewNode(t, "vms: [{name: web, memory: 8M, kernel: talk}]\nnetworks: [{name: lan, uplinks: [eth0, eth1], addresses: 10.0.0.1/24}]")
	require.NoError(t, err)
	n.Rollback.SetTimes(rollback.Times{Delay: time.Second, Limit: 300 * time.Millisecond})
	l, err := n.Networks.Listen(bundle.RoleManagement, 443)
	require.NoError(t, err)
	defer l.Close()
	require.NoError(t, nodetest.Replace(t, n, "talk", "talk, nics: [{network: dmz}]",
		"{name: lan, uplinks: [eth0, eth1]", "{name: dmz, uplinks: [eth0]}, {name: idle}, {name: lan, uplinks: [eth1]"))
	n.Rollback.Reached() // too early to count
	require.ErrorIs(t, nodetest.Replace(t, n, "idle", "other"), errdefs.ErrInUse)
	require.NoError(t, n.VMs.List()[0].Start())
	require.Eventually(t, func() bool { return len(n.Config.Bundle().Networks) == 2 }, time.Minute, 10*time.Millisecond)
	require.Equal(t, rollback.RolledBack, n.Rollback.Status().State)
	plugged := map[string][]string{}
	for _, w := range n.Networks.List() {
		plugged[w.Name] = slices.Concat(w.Uplinks, w.Users())
	}
	require.Equal(t, map[string][]string{"lan": {"eth0", "eth1"}, "dmz": {"web"}}, plugged)
	require.Equal(t, bundle.Network{Name: "dmz", MTU: 1500}, n.Config.Bundle().Networks[1])
	require.NoError(t, n.VMs.List()[0].Stop())
}
