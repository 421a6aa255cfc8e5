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
		m, n := load(t, 64*mib, one)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk\ndisks: [{ram: 1M}]\nmachine: ringo-2"), ""))
		v, err := n.VMs.Find("web")
		require.NoError(t, err)
		require.Equal(t, hv.StateCreated, v.Status().State)
		require.NoError(t, v.Start())
		synctest.Wait()
		require.Equal(t, "ready\r\n", text(v))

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
		_, n := load(t, 64*mib, one)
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
		require.Equal(t, "ready\r\nready\r\nready\r\n", text(v), "one terminal for all")
		v.Terminal().Type([]byte("x"))
		synctest.Wait()
		require.True(t, strings.HasSuffix(text(v), "x"))

		// Off: it counts at once.
		require.NoError(t, v.Stop())
		require.NoError(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 8M\nkernel: talk"), store.Any))
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
	})
}

func TestARefusedChangeChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := load(t, 64*mib, one)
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
		_, n := load(t, 64*mib, one+"  - {name: gone, memory: 8M, kernel: talk}\n")
		running, err := n.VMs.Find("demo")
		require.NoError(t, err)
		require.NoError(t, running.Start())
		_, seen, err := n.Config.Text()
		require.NoError(t, err)
		require.ErrorIs(t, n.Editor.Apply([]byte("vms: []"), store.Any), vm.ErrRunning)
		require.Len(t, n.VMs.List(), 2)
		next := "networks: [{name: lab}]\n" + one + "  - {name: new, memory: 8M, kernel: talk, nics: [{network: lab}]}\n"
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
		require.Equal(t, "ready\r\n", text(v))
		require.Len(t, n.Networks.List()[0].Ports(), 1)
		_, err = n.VMs.Find("gone")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}

const keeps = "node: {state: sda}\n" + one

// restart starts a node again on the machine that the last one had.
func restart(t *testing.T, m *nodetest.Machine, last *node.Node, config string) (*node.Node, error) {
	require.NoError(t, last.Close())
	return m.NewNode(t, config)
}

func TestChangesOutliveARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := load(t, 64*mib, keeps)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk"), ""))
		require.NoError(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 16M\nkernel: talk"), store.Any))

		n, err := restart(t, m, n, keeps)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 2)
		require.EqualValues(t, 16*mib, n.VMs.List()[0].Definition().Memory)
		require.Contains(t, logged(n), "info changed on this node, and so not as in its bundle: vms demo, vms web")

		// Another bundle: what it adds is there, what both have changed is as on the node.
		next := strings.Replace(keeps, "memory: 8M", "memory: 32M", 1) + "  - {name: more, memory: 8M, kernel: talk}\n"
		n, err = restart(t, m, n, next)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 3)
		require.EqualValues(t, 16*mib, n.VMs.List()[0].Definition().Memory)
		require.Contains(t, logged(n), "warn the bundle has changed this too, and what was changed on the node counts: vms demo")

		require.NoError(t, n.Editor.Delete("web", store.Any))
		n, err = restart(t, m, n, next)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 2)
	})
}

// TestAKeptVMWithoutItsKernel: a bundle comes without the file that a kept definition
// needs. That VM alone is missing, and comes back with the file.
func TestAKeptVMWithoutItsKernel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = "  - {name: other, memory: 8M, kernel: deaf, autostart: false}\n"
		m, n := load(t, 64*mib, keeps+files)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: deaf"), ""))
		n, err := restart(t, m, n, keeps)
		require.ErrorIs(t, err, bundle.ErrNoFile)
		require.ErrorContains(t, err, "left out, until they are fixed: web")
		require.Len(t, n.VMs.List(), 1)
		require.NoError(t, n.Editor.Define("more", []byte("name: more\nmemory: 8M\nkernel: talk"), ""), "others can be changed")
		n, err = restart(t, m, n, keeps+files)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 4)
	})
}

// TestADiskOfSomebodyElse is not overwritten, and the node runs.
func TestADiskOfSomebodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.Write(t, []byte("somebody's data"), 4096)
		n, err := m.NewNode(t, keeps)
		require.NoError(t, err)
		require.Contains(t, strings.Join(logged(n), "\n"), "nothing is overwritten")
		require.Error(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk"), ""))
		require.Len(t, n.VMs.List(), 1)
	})
}
