package replica_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
)

func TestAVMWithMoreDisksThanSlotsIsReplicated(t *testing.T) {
	const disks = bundle.MaxDisks + 1
	twoSidesOf(t, newSideOnLocalPool, func(t *testing.T, source, standby *side) {
		var more string
		for i := 2; i < disks; i++ {
			volume := fmt.Sprint("tank/db-", i)
			require.NoError(t, source.c.Volumes().Create(t.Context(), volume, page))
			more += fmt.Sprintf(", {volume: %s, bus: virtio-scsi}", volume)
		}
		source.act("stop")
		text := strings.Replace(fmt.Sprintf(definition, "tank"), "}]", "}"+more+"]", 1)
		require.NoError(t, source.c.VMs().SetText(t.Context(), "db", client.Any, text+"machine: ringo-3\n"))
		source.act("start")
		source.write(disks-1, 0, page)
		standby.add()
		standby.requireCurrent()
	})
}
