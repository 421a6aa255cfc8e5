package node_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/node/nodetest"
)

func newKeys(t *testing.T) *keys.Node {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("a")
	require.NoError(t, err)
	return k
}

func TestUsersAndAuditLogOutlastAPowerCut(t *testing.T) {
	m := nodetest.NewMachine(t, 64<<20)
	m.AddDisk(1 << 20)
	config := "node: {state: " + m.Host.Disks[len(m.Host.Disks)-1].Name + "}"
	n, err := m.NewNode(t, config)
	require.NoError(t, err)
	k, removal := newKeys(t), keys.Directory{Users: []keys.User{{Name: "otto", Removed: true}}}
	n.Config.Store().SetAccess(k, removal)
	require.NoError(t, n.Config.Store().Flush())
	n.Audit.Record(v1.AuditEntry{Action: "delete-user", Object: "otto"})
	n.Audit.Flush()
	m.CutPower()

	n, err = m.NewNode(t, config)
	require.NoError(t, err)
	got, err := n.Config.Store().Access(k)
	require.NoError(t, err)
	require.Equal(t, removal, got)
	require.Equal(t, "otto", n.Audit.List(v1.AuditQuery{})[0].Object)
	got, err = n.Config.Store().Access(newKeys(t))
	require.NoError(t, err)
	require.Empty(t, got, "the users of another installation do not count")
}
