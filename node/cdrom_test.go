package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/nodetest"
	"ringo/node/storage"
	"ringo/storage/iscsi/memtarget"
)

// A LUN is opened once for all CD drives, and is free when the last one gives it up.
func TestLUNInCDDrives(t *testing.T) {
	_, n := nodetest.Load(t, 128*mib, withSAN+`
  - {name: one, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{san: array/1}]}
  - {name: two, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{}]}
`)
	join(t, n, &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)})
	all := n.VMs.List()
	web, one, two := all[0], all[2], all[3]
	require.NoError(t, one.Start())
	require.NoError(t, two.Start())
	require.NoError(t, n.Editor.ChangeMedium("two", 0, bundle.CDROM{SAN: "array/1"}))
	require.NoError(t, one.Stop())
	require.ErrorContains(t, web.Start(), storage.MediaUser)
	require.NoError(t, n.Editor.ChangeMedium("two", 0, bundle.CDROM{}))
	require.NoError(t, web.Start())
	require.ErrorContains(t, n.Editor.ChangeMedium("two", 0, bundle.CDROM{SAN: "array/1"}), "VM web")
}
