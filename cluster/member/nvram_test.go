package member_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/machine/nvram"
)

func TestNVRAMFailsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, a)
		time.Sleep(5 * time.Second)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "desk", Definition: "{name: desk, memory: 8M, firmware: uefi}", On: true}))
		record := func(m *machine) nvram.Record {
			v, err := m.Node.VMs.Find("desk")
			require.NoError(t, err)
			content, err := v.NVRAM().Get()
			require.NoError(t, err)
			r, err := nvram.Decode(content)
			require.NoError(t, err)
			return r
		}
		time.Sleep(3 * time.Second)
		first := owner(t, "desk", a, b, c)
		before := record(first)
		require.NotZero(t, before.Generation, "made by its first start")

		first.cut()
		time.Sleep(20 * time.Second)
		second := owner(t, "desk", a, b, c)
		require.Equal(t, before, record(second))
		require.Empty(t, second.Node.Problems())
		for _, m := range []*machine{a, b, c} {
			m.cut()
		}
	})
}

const desk = "{name: desk, memory: 8M, firmware: uefi}"

// single is a cluster of one node, with a log volume of less than 4 MiB.
func single(t *testing.T) *machine {
	a := newRack(t).add("a")
	require.NoError(t, a.Create("office"))
	t.Cleanup(a.cut)
	time.Sleep(5 * time.Second)
	return a
}

// program is the guest of desk, which writes n random bytes to its flash. It gives its NVRAM then.
func program(t *testing.T, m *machine, n uint64) []byte {
	v, err := m.Node.VMs.Find("desk")
	require.NoError(t, err)
	_, _, mmio := v.Machine().(*hv.VM).Buses()
	for at := uint64(layout.FlashBase); at < uint64(layout.FlashBase)+n; at += 8 {
		mmio.Write(at, []byte{0x10})
		mmio.Write(at, binary.LittleEndian.AppendUint64(nil, rand.Uint64()))
	}
	content, err := v.NVRAM().Get()
	require.NoError(t, err)
	return content
}

func startDesk(t *testing.T, m *machine) {
	require.NoError(t, m.Define(t.Context(), state.VM{Name: "desk", Definition: desk, On: true}))
	time.Sleep(3 * time.Second)
}

func TestNVRAMOutlastsAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		startDesk(t, a)
		content := program(t, a, 8)
		require.NoError(t, a.SetPower(t.Context(), "desk", false))
		time.Sleep(3 * time.Second)
		require.Empty(t, a.VM("desk").Owner)
		require.Equal(t, content, a.VM("desk").NVRAM.Content)
	})
}

func TestLiveMigrationFailsWhileAVariableIsBeingStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const patience = 100 * time.Millisecond
		a := single(t)
		startDesk(t, a)
		v := must(a.Node.VMs.Find("desk"))
		guest := v.Machine().(*hv.VM)
		_, _, mmio := guest.Buses()
		at := uint64(layout.FlashBase)
		setVariable := func() {
			for _, cycle := range []byte{0x10, 0x3F, 0xFF} {
				mmio.Write(at, []byte{cycle})
			}
			at++
		}
		for took := time.Duration(0); took <= patience; { // until the rate limit delays each store
			require.Less(t, at, uint64(layout.FlashBase)+1000)
			began := time.Now()
			setVariable()
			require.NoError(t, guest.NVRAM().AwaitCommit(t.Context()))
			took = time.Since(began)
		}
		out := must(v.StartMigration(nil))
		setVariable()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		require.ErrorContains(t, out.AwaitCluster().Freeze(ctx), "a UEFI variable is being stored")
		require.NoError(t, out.Abort())
		require.NoError(t, guest.NVRAM().AwaitCommit(t.Context()))
	})
}

func TestGuestCannotFillTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		startDesk(t, a)
		content := program(t, a, 50<<10)
		for range 30 {
			time.Sleep(20 * time.Second)
			require.Empty(t, a.Problems())
			require.NotNil(t, a.VM("desk"), "the node has left its cluster")
			require.True(t, bytes.Equal(content, a.VM("desk").NVRAM.Content))
			content = program(t, a, 8)
		}
	})
}

func TestProtectedVMsCannotFillTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		define := func(name string, size int) error {
			return a.Define(t.Context(), state.VM{
				Name: name, Definition: "{name: " + name + ", memory: 8M, firmware: uefi}", NVRAM: state.NVRAM{Content: make([]byte, size)},
			})
		}
		require.ErrorContains(t, define("large", 65<<10), "at most 64")
		startDesk(t, a)
		var err error
		for i := 0; err == nil; i++ {
			err = define(fmt.Sprint("vm", i), 40<<10)
		}
		require.ErrorIs(t, err, state.ErrFull)
		time.Sleep(2 * time.Second)
		require.Contains(t, a.Problems()[0].Text, "the cluster's state takes")
		for range 30 { // an edit does not repeat the NVRAM
			require.NoError(t, a.Define(t.Context(), *a.VM("vm0")))
		}
		require.Len(t, a.VM("vm0").NVRAM.Content, 40<<10)
	})
}

// An earlier version would drop the NVRAM from its state, and let it fill its log.
func TestNVRAMWaitsForAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		b, c := a.rack.add("b"), a.rack.add("c")
		b.join(t, a)
		c.join(t, a)
		time.Sleep(5 * time.Second)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "desk", Definition: desk, On: true, Nodes: []string{"a"}}))
		time.Sleep(3 * time.Second)
		c.cut()
		own, err := a.rack.keys.Node("c")
		require.NoError(t, err)
		certificate, err := own.Certificate()
		require.NoError(t, err)
		conn, err := a.rack.net.Dial(t.Context(), a.at().String())
		require.NoError(t, err)
		require.NoError(t, tls.Client(conn, &tls.Config{
			InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate}, NextProtos: []string{"ringo-cluster-1-heartbeat", "ringo-cluster-1"},
		}).Handshake())
		require.NoError(t, conn.Close())

		content := program(t, a, 8)
		time.Sleep(2 * time.Second)
		require.NotEqual(t, content, a.VM("desk").NVRAM.Content)
		require.Contains(t, fmt.Sprint(a.Node.Problems()), "an earlier version of Ringo runs on c")
		other := state.VM{Name: "other", Definition: "{name: other, memory: 8M, firmware: bios}"}
		require.ErrorContains(t, a.Define(t.Context(), other), "an earlier version of Ringo runs on c")
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web}))
		require.NoError(t, a.Define(t.Context(), *a.VM("desk")))

		c.boot()
		time.Sleep(20 * time.Second)
		require.Equal(t, content, c.VM("desk").NVRAM.Content)
		require.NoError(t, a.Define(t.Context(), other))
		b.cut()
		c.cut()
	})
}

func TestPlacementCountsDeviceMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t) // with 56 MiB for HA VMs
		startDesk(t, a)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "late", Definition: "{name: late, memory: 10M, firmware: bios}", On: true}))
		time.Sleep(3 * time.Second)
		require.Zero(t, a.VM("late").Epoch, "no node was asked in vain")
		var why string
		require.NoError(t, a.View(func(v agent.View) {
			why = core.WhyUnschedulable(v.State, v.Named("late"), func(string) bool { return true })
		}))
		require.Contains(t, why, "it needs 28 MiB of memory, and the most that a node has left is 26 MiB")
	})
}
