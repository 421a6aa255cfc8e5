package node_test

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/hv/migrate"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/storage/pool"
)

// TestBootFromAVolume: two VMs have the same kernel on a volume, and nobody can take it
// away while one of them is on.
func TestBootFromAVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		n, err := m.NewNode(t, `
pools: [{name: main, device: sda}]
vms:
  - {name: a, memory: 8M, kernel: "volume:main/talk", debug-exit: true}
  - {name: b, memory: 8M, kernel: "volume:main/talk", debug-exit: true}
  - {name: c, memory: 8M, kernel: talk}
`)
		require.ErrorContains(t, err, "pool create main")
		vms := n.VMs.List()
		require.Len(t, vms, 3, "a missing volume leaves the VM defined")
		err = vms[0].Start()
		require.ErrorContains(t, err, "vms[0].kernel")
		require.ErrorContains(t, err, "pool create main")
		p, err := n.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, p.Create(false))
		err = vms[0].Start()
		require.Contains(t, advice.Text(err), "volume main/talk: there is no volume of this name; bring it from a PC with: ringoctl volume upload FILE main/talk")
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)

		importKernel(t, n)
		for _, v := range vms[:2] {
			require.NoError(t, v.Start())
			synctest.Wait()
			require.Equal(t, "ready\r\n", nodetest.Output(v))
		}
		require.NoError(t, vms[0].Reset())
		synctest.Wait()
		require.Equal(t, "ready\r\nready\r\n", nodetest.Output(vms[0]))

		open, err := p.Use()
		require.NoError(t, err)
		require.NoError(t, vms[0].Stop())
		require.ErrorIs(t, open.Delete("talk"), pool.ErrInUse, "the other VM needs it after a reset")
		require.NoError(t, vms[1].Stop())
		require.NoError(t, open.Delete("talk"))
	})
}

// TestMoveAwayFromTheKernel: the other node needs a volume of that name too.
func TestMoveAwayFromTheKernel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := nodetest.WithPool(t, `
node: {state: sdb}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: "volume:main/talk"}
  - {name: other, memory: 8M, kernel: talk}
`)
		importKernel(t, first)
		second := nodetest.WithPool(t, nodetest.Destination)
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		var o migrate.PrecheckError
		err := first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{})
		require.ErrorAs(t, err, &o)
		require.Contains(t, advice.Text(err), "ringoctl volume upload FILE main/talk")
		importKernel(t, second)
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		w, err := second.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, w.Reset())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(w))
	})
}

// importKernel copies the bundle's file talk to the volume main/talk.
func importKernel(t *testing.T, n *node.Node) {
	t.Helper()
	image, err := n.Images.Open("talk")
	require.NoError(t, err)
	defer image.Close()
	require.NoError(t, n.Pools.FillVolume("main/talk", image, func(r io.Reader) io.Reader { return r }))
}
