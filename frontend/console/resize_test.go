package console

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestResizeMemoryCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "vms: [{name: desk, memory: 8M, memory-max: 16M, kernel: talk}]")
		r := newRig(t, n)
		r.step("start")
		for _, x := range [][2]string{
			{"vm start desk", "started"},
			{"vm memory desk 12M", "desk: the guest is asked to have 12M"},
			{"vm memory desk 6M", "from 8M to 16M"},
			{"vm memory desk much", "SIZE: "},
			{"vm show desk", `memory-max +16M`},
		} {
			r.step("type " + x[0] + `\r`)
			require.Regexp(t, x[1], r.take())
		}
		require.EqualValues(t, 12<<20, n.VMs.List()[0].Machine().Memory().Requested)
	})
}
