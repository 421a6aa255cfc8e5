package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
)

const tunable = "name: dyn\nkernel: talk\nmemory: 256M\nmemory-min: 64M\n"

func TestMemorySettingsChangeWhileTheVMRuns(t *testing.T) {
	for _, ha := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := &nodetest.Rack{Machine: nodetest.NewMachine(t, 200*mib), T: t}
			require.NoError(t, r.Boot("node: {state: sda, memory-unbacked: 1G}\n"+nodetest.OneVM, nodetest.NewDisk("state")))
			v, redefine := runTunable(t, r.Node, ha)
			reserved := func() uint64 {
				s, _ := v.Memory().Dynamic()
				return s.Reserved
			}
			redefine("64M\n", "96M\nmemory-buffer: 0\nmemory-weight: 7\n")
			require.Nil(t, v.Next())
			require.EqualValues(t, 96*mib, reserved())
			require.Equal(t, []int{0, 7}, []int{v.Definition().MemoryBuffer, v.Definition().MemoryWeight})

			redefine("64M\n", "80M\nvcpus: 2\n")
			require.EqualValues(t, 80*mib, reserved())
			require.Equal(t, []int{1, 2}, []int{v.Definition().VCPUs, v.Next().VCPUs})
			text, err := r.VMs.TextInEffect(v)
			require.NoError(t, err)
			inEffect, err := r.VMs.Validate("dyn", text)
			require.NoError(t, err)
			require.True(t, inEffect.Same(v.Definition()), "a snapshot or a migration takes this:\n%s", text)

			for _, stays := range [][2]string{{"64M", "254M"}, {"memory-min: 64M", ""}, {"256M\nmemory-min: 64M", "1G\nmemory-min: 512M"}} {
				redefine(stays[0], stays[1])
				require.NotNil(t, v.Next())
				require.EqualValues(t, 80*mib, reserved())
				require.EqualValues(t, 80*mib, v.Definition().MemoryMin)
			}
			require.Contains(t, strings.Join(nodetest.Logged(r.Node), "\n"), "VM dyn: gets its new memory settings at the next start: ")
		})
	}
}

// runTunable starts a local or an HA VM. redefine replaces a part of its first definition.
func runTunable(t *testing.T, n *node.Node, ha bool) (v *vm.VM, redefine func(old, new string)) {
	define := func(text []byte) error { return n.Editor.Define("dyn", text, store.Any) }
	if ha {
		var err error
		v, err = n.HA.Add("dyn", "dyn", []byte(tunable), 0, nil, func(error) {}, func(*vm.VM) error { return nil })
		require.NoError(t, err)
		n.HA.Lease(v, time.Now().Add(time.Hour))
		n.HA.Run(v)
		synctest.Wait()
		define = func(text []byte) error { return n.HA.Redefine(v, v.Name(), text) }
	} else {
		require.NoError(t, n.Editor.Define("dyn", []byte(tunable), ""))
		v = n.VMs.List()[1]
		require.NoError(t, v.Start())
	}
	return v, func(old, new string) { require.NoError(t, define([]byte(strings.Replace(tunable, old, new, 1)))) }
}
