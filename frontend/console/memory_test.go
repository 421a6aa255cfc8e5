package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
)

func TestDynamicMemoryIsShown(t *testing.T) {
	n, err := nodetest.NewMachine(t, 200<<20).NewNode(t, `node: {memory-unbacked: 1G}
vms:
- {name: dyn, kernel: talk, memory: 256M, memory-min: 64M}
- {name: fixed, kernel: talk, memory: 8M}
`)
	require.NoError(t, err)
	vms := n.VMs.List()
	for _, v := range vms {
		require.NoError(t, v.Start())
	}
	show := func(name string) string {
		r, err := showVM(t.Context(), New(Config{Node: n}), []string{name})
		require.NoError(t, err)
		return r.text
	}
	require.Regexp(t, `(?s)guest memory +256M\n.*backing +64M reserved, \S+ of swap, 192M unbacked`, show("dyn"))
	require.NotContains(t, show("fixed"), "demand")
	text := nodeMemory(n, vms)
	require.Regexp(t, `memory-unbacked +1G, 832M free\nNAME +ASSIGNED .* SWAPPED\ndyn `, text)
	require.NotContains(t, text, "fixed")
}
