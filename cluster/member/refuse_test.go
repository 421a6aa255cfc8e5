package member_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node"
	"ringo/node/store"
)

// lent is the memory that a member has for VMs of the cluster, as another one knows it.
func lent(t *testing.T, by *machine, name string) (mib uint64) {
	require.NoError(t, by.View(func(v agent.View) { mib = v.Members[name].Memory >> 20 }))
	return mib
}

// TestOwnVMs: what nodes define for themselves is not given to the cluster's VMs.
func TestOwnVMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		require.NoError(t, a.Create("office"))
		b.join(t, a)
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 56, lent(t, b, "a"), "it has one of 8 MiB, which is off")
		require.NoError(t, a.Node.Editor.Define("later", []byte("name: later\nmemory: 40M\nkernel: talk\nautostart: false\n"), ""))
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 16, lent(t, b, "a"))
		v, err := a.Node.VMs.Find("later")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		for _, name := range []string{"x", "y", "z"} {
			require.NoError(t, b.Define(t.Context(), state.VM{Name: name, Definition: "name: " + name + "\nmemory: 16M\nkernel: talk\n", On: true}))
		}
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 16, lent(t, b, "a"), "VMs of the cluster take nothing of that")
		for _, name := range []string{"x", "y", "z"} {
			require.NotNil(t, owner(t, name, a, b))
		}
		require.NoError(t, v.Stop())
		require.NoError(t, a.Node.Editor.Delete("later", store.Any))
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 56, lent(t, b, "a"))
		a.cut()
		b.cut()
	})
}

// TestAnotherNode gets a VM that the first one cannot have, or cannot start.
func TestAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a := r.add("a")
		r.customize = func(h *node.Host) { h.Memory = 128 * mib }
		b := r.add("b")
		require.NoError(t, b.Node.Editor.Apply([]byte(b.config+"networks: [{name: lan}]\n"), store.Any))
		require.NoError(t, b.Node.Editor.Define("busy", []byte("name: busy\nmemory: 48M\nkernel: talk\n"), ""))
		require.NoError(t, b.Create("office"))
		a.join(t, b)
		time.Sleep(5 * time.Second)
		const wired = "name: wired\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]\n"
		require.NoError(t, b.Define(t.Context(), state.VM{Name: "wired", Definition: wired, On: true}))
		time.Sleep(5 * time.Second)
		require.Same(t, b, owner(t, "wired", a, b))
		require.Contains(t, a.Member.VM("wired").Refused["a"], "lan", "it was there first")

		// The cluster does not know yet what this VM takes.
		require.NoError(t, a.Node.Editor.Define("later", []byte("name: later\nmemory: 56M\nkernel: talk\n"), ""))
		later, err := a.Node.VMs.Find("later")
		require.NoError(t, err)
		require.NoError(t, later.Start())
		require.NoError(t, b.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		require.NoError(t, b.Define(t.Context(), state.VM{Name: "web2", Definition: strings.Replace(web, "web", "web2", 1), On: true}))
		time.Sleep(5 * time.Second)
		require.NotNil(t, owner(t, "web", a, b))
		require.NotNil(t, owner(t, "web2", a, b))
		require.Contains(t, a.Member.VM("web").Refused["a"]+a.Member.VM("web2").Refused["a"], "the node has 0 MiB free of 64 MiB")

		// Nobody can have it.
		require.NoError(t, a.SetPower(t.Context(), "wired", false))
		require.NoError(t, b.Node.Editor.Apply([]byte(b.config), store.Any))
		require.NoError(t, a.SetPower(t.Context(), "wired", true))
		time.Sleep(10 * time.Second)
		require.Nil(t, owner(t, "wired", a, b))
		var log strings.Builder
		for _, e := range b.Node.Log.Since(0) {
			log.WriteString(e.Text + "\n")
		}
		require.Contains(t, log.String(), "VM wired has no node: ")
		require.NoError(t, b.Node.Editor.Apply([]byte(b.config+"networks: [{name: lan}]\n"), store.Any))
		time.Sleep(2 * time.Minute)
		require.Same(t, b, owner(t, "wired", a, b), "it is tried again")
		a.cut()
		b.cut()
	})
}
