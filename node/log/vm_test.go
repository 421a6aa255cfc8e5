package log

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/vmid"
)

func TestAnEntryKeepsTheIDThatItsVMHad(t *testing.T) {
	var l Log
	ids := map[string]vmid.ID{"web": "OLD", "web.2": "OTHER"}
	l.IdentifyVMs(func(name string) vmid.ID { return ids[name] })
	old := l.VMSource(func() vmid.ID { return "OLD" })

	l.Infof("VM web: started")
	l.Infof("backup job daily: VM web.2: failed")
	l.Infof("the node has started")
	ids["web"] = "NEW"
	l.Infof("VM web: started")
	old.Logf(LevelInfo, "VM web: deleted")
	l.VMErrorf("AWAY", "VM web: cannot come here")

	var found []vmid.ID
	for _, e := range l.Since(0) {
		found = append(found, e.VM)
	}
	require.Equal(t, []vmid.ID{"OLD", "OTHER", "", "NEW", "OLD", "AWAY"}, found)
}
