package store_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/devices/tpm/tpmtest"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/ram"
	"ringo/storage/state"
)

func withSmallStore(t *testing.T) (*nodetest.Machine, *node.Node) {
	m := nodetest.NewMachine(t, 64*mib)
	m.Host.Disks[0].Disk = ram.NewBytes(make([]byte, mib), false)
	n, err := m.NewNode(t, nodetest.OneVMWithState)
	require.NoError(t, err)
	return m, n
}

func limitAlerts(n *node.Node) (texts []string) {
	for _, p := range n.Problems() {
		if p.Kind == health.Limit {
			texts = append(texts, p.Text)
		}
	}
	return texts
}

// defineLong defines a VM with a long definition.
func defineLong(n *node.Node, i int) error {
	name := fmt.Sprint("long", i)
	text := fmt.Appendf(nil, "{name: %s, memory: 8M, kernel: talk, notes: %s}", name, strings.Repeat("x", 2000))
	return n.Editor.Define(name, text, "")
}

func TestNearlyFullNVRAMsRaiseAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := withSmallStore(t)
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		room := n.Config.Store().Capacity() / 2 * 3 / 4 // before base64
		fill := func(percent uint64) {
			require.NoError(t, n.Config.Store().SetNVRAM("desk", make([]byte, room*percent/100)))
		}
		fill(79)
		require.Empty(t, limitAlerts(n))
		fill(81)
		require.Len(t, limitAlerts(n), 1)

		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		require.Len(t, limitAlerts(n), 1)
		require.NoError(t, n.Editor.Delete("desk", store.Any))
		require.Empty(t, limitAlerts(n))
	})
}

func TestANearlyFullStoreRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := withSmallStore(t)
		count := 0
		for ; len(limitAlerts(n)) == 0; count++ {
			require.NoError(t, defineLong(n, count), "it is refused without an alert")
		}
		require.Contains(t, limitAlerts(n)[0], "node.state")
		require.NoError(t, n.Editor.Delete(fmt.Sprint("long", count-1), store.Any))
		require.Empty(t, limitAlerts(n))
	})
}

// Other nodes decide how large the replicated tables are.
func TestTablesThatDoNotFitStopNoOtherWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := withSmallStore(t)
		s, k := n.Config.Store(), &keys.Node{Secret: []byte("secret")}
		_, err := s.OpenTables(k)
		require.NoError(t, err)
		s.SetTables([]byte("small"))
		require.NoError(t, s.Flush())
		v := startWithTPM(t, n, "old")
		for i := range 190 {
			require.NoError(t, defineLong(n, i))
		}
		s.SetTables(make([]byte, s.Capacity()/4))
		require.ErrorIs(t, s.Flush(), state.ErrTooMuch)

		require.NoError(t, n.Editor.Delete("long0", store.Any))
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "new")
		require.Equal(t, "new", storedTPM(t, n, "desk"))
		require.ErrorIs(t, s.Flush(), state.ErrTooMuch)
		require.NotEmpty(t, limitAlerts(n))

		require.NoError(t, v.Stop())
		n, err = nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		tables, err := n.Config.Store().OpenTables(k)
		require.NoError(t, err)
		require.Equal(t, "small", string(tables))
	})
}
