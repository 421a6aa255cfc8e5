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
	require.Regexp(t, `(?s)guest memory +256M\n.*backing +64M reserved, \S+ of swap, 192M unbacked`, showVM(nil, vms[0]))
	require.NotContains(t, showVM(nil, vms[1]), "demand")
	text := nodeMemory(n, vms)
	require.Regexp(t, `memory-unbacked +1G, 832M free\nNAME +ASSIGNED .* SWAPPED\ndyn `, text)
	require.NotContains(t, text, "fixed")
}
