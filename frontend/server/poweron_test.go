package server_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/frontend/server/servertest"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// sleepingNIC looks for a magic packet anywhere in a broadcast: six bytes of ones, and 16 times its address.
type sleepingNIC struct {
	mac   ether.MAC
	woken atomic.Bool
}

func (*sleepingNIC) Features() ether.Features { return ether.Features{MTU: 1500} }

func (n *sleepingNIC) Send(batch []ether.Frame) int {
	ones := bytes.Repeat([]byte{0xff}, 6)
	for _, f := range batch {
		if p := bytes.Join(f.Pieces, nil); bytes.HasPrefix(p, ones) && bytes.Contains(p[14:], append(ones, bytes.Repeat(n.mac[:], 16)...)) {
			n.woken.Store(true)
		}
	}
	return len(batch)
}

func TestMagicPacketLeavesByTheNodesOwnPort(t *testing.T) {
	m, nic := nodetest.NewMachine(t, 16<<20), &sleepingNIC{mac: ether.MAC{2, 0, 0, 0, 0, 2}}
	here, there := nettest.Cable()
	there.Connect(nic)
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: here}}
	n, err := m.NewNode(t, "networks: [{name: office, uplinks: [eth0], vlan: 7, addresses: 192.0.2.1/24}, {name: inner}]")
	require.NoError(t, err)
	require.Equal(t, []string{"office"}, n.Networks.Wake([]ether.MAC{nic.mac}))
	require.Eventually(t, nic.woken.Load, time.Minute, time.Millisecond)
}

func TestPowerOnWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, nic, count := servertest.Install(t), &sleepingNIC{mac: ether.MAC{2, 0, 0, 0, 0, 2}}, byte(0)
		i.Network = servertest.NewNetwork()
		i.Customize = func(h *node.Host) {
			here, there := nettest.Cable()
			there.Connect(nic)
			count++
			h.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, count}, Link: here}}
		}
		a, b := i.AddMember("a"), i.AddMember("b")
		require.NoError(t, a.Node.Editor.Change(func(s *settings.Tree) error {
			return s.Put("networks", "office", []byte("{name: office, uplinks: [eth0]}"))
		}))
		b.FormCluster(a)
		time.Sleep(20 * time.Second)
		b.Fail()
		a.Fail()
		a.Boot(nil)

		ann := a.As("ann")
		after := func(d time.Duration, task v1.Task) v1.Task {
			time.Sleep(d)
			task, err := client.Get[v1.Task](t.Context(), ann, "/v1/tasks/"+task.ID)
			require.NoError(t, err)
			return task
		}
		_, err := ann.Cluster().PowerOn(t.Context(), "c", v1.PowerOn{})
		require.ErrorContains(t, err, `no cluster member "c"`)
		task, err := ann.Cluster().PowerOn(t.Context(), "b", v1.PowerOn{Within: 10})
		require.NoError(t, err)
		require.ErrorContains(t, after(30*time.Second, task).Error, "b does not answer after 10s of magic packets for [02:00:00:00:00:02] on office")
		require.True(t, nic.woken.Load())

		task, err = ann.Cluster().PowerOn(t.Context(), "b", v1.PowerOn{})
		require.NoError(t, err)
		require.Equal(t, v1.TaskRunning, after(30*time.Second, task).State)
		b.Boot(nil)
		require.Contains(t, after(15*time.Second, task).Result, "b is up after")
	})
}
