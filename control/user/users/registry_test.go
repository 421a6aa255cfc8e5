package users

import (
	"context"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/node/nodetest"
	"ringo/storage/faulty"
)

// newManager returns the Manager of a single node with 1 MiB of node.state, and with the users ann and eve.
func newManager(t *testing.T) (*Manager, *faulty.Injector) {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	for _, name := range []string{"ann", "eve"} {
		_, err = f.AddUser(name, v1.RoleAdminister)
		require.NoError(t, err)
	}
	k, err := f.Node("a")
	require.NoError(t, err)
	m := nodetest.NewMachine(t, 64<<20)
	m.AddDisk(1 << 20)
	state := &m.Host.Disks[len(m.Host.Disks)-1]
	disk := &faulty.Injector{Disk: state.Disk}
	state.Disk = disk
	n, err := m.NewNode(t, "node: {state: "+state.Name+"}")
	require.NoError(t, err)
	r := Open(k, n.Config.Store(), event.NewFeed(), n.Log.Source())
	return &Manager{Registry: r, Replicator: NewReplicator(r, func() []string { return nil }, nil)}, disk
}

func TestEndedTokensTakeNoRoom(t *testing.T) {
	m, _ := newManager(t)
	issue := func(user string) {
		for i := range 3 {
			token, err := m.NewToken(t.Context(), user, v1.NewToken{Name: strconv.Itoa(i), Role: v1.RoleView, Days: 3650})
			require.NoError(t, err)
			if i == 0 {
				_, _, err = m.Revoke(t.Context(), user, token.ID)
				require.NoError(t, err)
			}
		}
	}
	issue("ann")
	issue("eve")
	before := m.Changes()
	_, err := m.Change(t.Context(), "ann", v1.UserChange{Role: v1.RoleOperate})
	require.NoError(t, err)
	require.Len(t, m.Changes().Tokens, 6)

	_, err = m.Change(t.Context(), "ann", v1.UserChange{NewPassword: true})
	require.NoError(t, err)
	require.Len(t, m.Changes().Tokens, 3, "after a new password")
	require.False(t, m.merge(before), "another node's older copy is no news")

	issue("ann")
	require.Len(t, m.Changes().Tokens, 6)
	_, err = m.Remove(t.Context(), "ann")
	require.NoError(t, err)
	require.Len(t, m.Changes().Tokens, 3, "after a removal")
	require.Len(t, m.Tokens("eve"), 2)
}

func TestChangesWhileTheStateDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, disk := newManager(t)
		disk.Hold(faulty.All)
		defer disk.Release()
		issue := func() {
			_, err := m.NewToken(context.Background(), "ann", v1.NewToken{Role: v1.RoleView})
			require.NoError(t, err)
		}
		issue()
		done, err := m.Remove(t.Context(), "eve")
		require.NoError(t, err)
		require.Contains(t, done.Warnings[0], "node.state does not answer")
		known, err := m.store.Access(m.base)
		require.NoError(t, err)
		require.Nil(t, m.base.With(known).User("eve"), "for the login at the serial console")

		before := runtime.NumGoroutine()
		for range 50 {
			issue()
		}
		require.Less(t, runtime.NumGoroutine(), before+25, "writes that wait")
		disk.Release()
		require.Empty(t, m.save())
	})
}
