package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
)

// versionOf is the version of a VM's definition.
func versionOf(t *testing.T, n *node.Node, name string) string {
	_, v, err := n.VMs.Text(name)
	require.NoError(t, err)
	return v
}

func TestDefineAndDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk\ndisks: [{ram: 1M}]\nmachine: ringo-2"), ""))
		v, err := n.VMs.Find("web")
		require.NoError(t, err)
		require.Equal(t, hv.StateCreated, v.Status().State)
		require.NoError(t, v.Start())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(v))

		require.ErrorIs(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk"), ""), vm.ErrExists)
		require.ErrorIs(t, n.Editor.Delete("web", store.Any), vm.ErrRunning)
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.NoError(t, v.Stop())
		require.ErrorIs(t, n.Editor.Delete("web", "another"), store.ErrChanged)
		require.NoError(t, n.Editor.Delete("web", versionOf(t, n, "web")))
		_, err = n.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.ErrorIs(t, v.Start(), errdefs.ErrNoVM, "who still has it cannot start it")
		require.ErrorIs(t, n.Editor.Delete("web", store.Any), errdefs.ErrNoVM)
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
		require.Len(t, n.VMs.List(), 1)
		_ = m
	})
}

func TestAChangeWaitsUntilTheVMIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		v := n.VMs.List()[0]
		require.NoError(t, v.Start())
		synctest.Wait()
		seen := versionOf(t, n, "demo")
		require.NoError(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 16M\nkernel: talk"), seen))
		require.ErrorIs(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 32M\nkernel: talk"), seen), store.ErrChanged)
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 16*mib, v.Next().Memory)
		require.NoError(t, v.Reset())
		synctest.Wait()
		require.EqualValues(t, 56*mib, n.Memory.Usage().Free, "a reset is no start")

		require.NoError(t, v.Stop())
		require.NoError(t, v.Start())
		synctest.Wait()
		require.EqualValues(t, 16*mib, v.Definition().Memory)
		require.Nil(t, v.Next())
		require.EqualValues(t, 48*mib, n.Memory.Usage().Free)
		require.Equal(t, "ready\r\nready\r\nready\r\n", nodetest.Output(v), "one terminal for all")
		v.Terminal().Type([]byte("x"))
		synctest.Wait()
		require.True(t, strings.HasSuffix(nodetest.Output(v), "x"))

		// Off: it counts at once.
		require.NoError(t, v.Stop())
		require.NoError(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 8M\nkernel: talk"), store.Any))
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
	})
}

func TestARefusedChangeChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		before, _, err := n.Config.Text()
		require.NoError(t, err)
		for _, c := range []struct {
			definition string
			want       error
		}{
			{"name: web\nmemory: 3M\nkernel: talk", bundle.ErrValue},
			{"name: web\nmemory: 8M\nkernel: none", bundle.ErrNoFile},
			{"name: web\nmemory: 8M\nkernel: talk\ncolour: red", bundle.ErrUnknownKey},
			{"name: demo\nmemory: 8M\nkernel: talk", bundle.ErrDuplicate},
			{"name: web\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]", bundle.ErrValue},
		} {
			err := n.Editor.Define("web", []byte(c.definition), "")
			require.ErrorIs(t, err, c.want, c.definition)
		}
		require.ErrorIs(t, n.Editor.Apply([]byte("vms: [{name: x}]"), store.Any), bundle.ErrMissing)
		after, _, err := n.Config.Text()
		require.NoError(t, err)
		require.Equal(t, string(before), string(after))
		require.Len(t, n.VMs.List(), 1)
	})
}

func TestApply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM+"  - {name: gone, memory: 8M, kernel: talk}\n")
		running, err := n.VMs.Find("demo")
		require.NoError(t, err)
		require.NoError(t, running.Start())
		_, seen, err := n.Config.Text()
		require.NoError(t, err)
		require.ErrorIs(t, n.Editor.Apply([]byte("vms: []"), store.Any), vm.ErrRunning)
		require.Len(t, n.VMs.List(), 2)
		next := "networks: [{name: lab}]\n" + nodetest.OneVM + "  - {name: new, memory: 8M, kernel: talk, nics: [{network: lab}]}\n"
		require.NoError(t, n.Editor.Apply([]byte(next), seen))
		require.ErrorIs(t, n.Editor.Apply([]byte(next), seen), store.ErrChanged)
		again, err := n.VMs.Find("demo")
		require.NoError(t, err)
		require.Same(t, running, again)
		require.Nil(t, again.Next(), "it is defined as before")
		v, err := n.VMs.Find("new")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(v))
		require.Len(t, n.Networks.List()[0].Ports(), 1)
		_, err = n.VMs.Find("gone")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}

// TestADiskOfSomebodyElse is not overwritten, and the node runs.
func TestADiskOfSomebodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.Write(t, []byte("somebody's data"), 4096)
		n, err := m.NewNode(t, nodetest.OneVMWithState)
		require.NoError(t, err)
		require.Contains(t, strings.Join(nodetest.Logged(n), "\n"), "nothing is overwritten")
		require.Error(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk"), ""))
		require.Len(t, n.VMs.List(), 1)
	})
}
