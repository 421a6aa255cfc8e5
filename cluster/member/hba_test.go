package member_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/storage/hba/hbatest"
	"ringo/storage/iscsi/memtarget"
)

// onFabric runs a test on a cluster whose nodes reach the LUN array/1 by two adapters each.
func onFabric(t *testing.T, nodes int, test func(*testing.T, []*machine, map[*machine][]*hbatest.Card)) {
	synctest.Test(t, func(t *testing.T) {
		target := &memtarget.Target{Unit: memtarget.NewUnit(64 * mib), Groups: true}
		r := newRack(t)
		r.tieOnSAN = true
		r.more = fmt.Sprintf("san: [{name: array, wwpns: [%x, %x]}]\n", hbatest.TargetPort(0), hbatest.TargetPort(1))
		var all []*machine
		cards := map[*machine][]*hbatest.Card{}
		for i := range nodes {
			m := r.add(string(rune('a' + i)))
			defer m.cut()
			for portal := range 2 {
				cards[m] = append(cards[m], hbatest.NewCard(t, m.Node.SAN.HBAs.Fabric, uint64(0x2100+2*i+portal), target, portal))
			}
			all = append(all, m)
			if i == 0 {
				require.NoError(t, m.Create("office"))
			} else {
				m.join(t, all[0])
			}
			time.Sleep(5 * time.Second)
		}
		test(t, all, cards)
	})
}

// powerCut takes a node's adapters down with it.
func powerCut(m *machine, cards []*hbatest.Card) {
	for _, c := range cards {
		c.Kill(true)
	}
	m.cut()
}

func TestHAVMOverFibreChannel(t *testing.T) {
	for name, disks := range map[string]string{"on a LUN": onLUN, "in a cluster pool": onVolume} {
		t.Run(name, func(t *testing.T) {
			onFabric(t, 3, func(t *testing.T, all []*machine, cards map[*machine][]*hbatest.Card) {
				a := all[0]
				if disks == onVolume {
					require.NoError(t, a.Node.Pools.Cluster().CreatePool(t.Context(), "shared", 1))
					a.addLUN("array/1")
					require.NoError(t, a.pool().Create("web", 8*mib))
				}
				a.protect("web", disks)
				for i, c := range cards[a] {
					time.Sleep(10 * time.Second)
					go c.Restart()
					a.flushed("web", uint64(i)*mib, 'a')
				}
				powerCut(a, cards[a])
				time.Sleep(20 * time.Second)
				next := owner(t, "web", all[1:]...)
				require.Equal(t, "aaaaaaaa", next.read("web", 0)+next.read("web", mib))
				next.flushed("web", 0, 'b')
			})
		})
	}
}

func TestQuorumDiskOverFibreChannel(t *testing.T) {
	onFabric(t, 2, func(t *testing.T, all []*machine, cards map[*machine][]*hbatest.Card) {
		require.NoError(t, all[0].SetQuorumDisk(t.Context(), "array/1"))
		time.Sleep(5 * time.Second)
		all[0].protect("web", "memory: 8M\nkernel: talk\n")
		time.Sleep(5 * time.Second)
		powerCut(all[0], cards[all[0]])
		time.Sleep(30 * time.Second)
		require.True(t, running(all[1], "web"))
	})
}
