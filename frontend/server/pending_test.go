package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// TestRevertWhileAChangeIsPending: the VM runs with other hardware than its text and the snapshot have.
func TestRevertWhileAChangeIsPending(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		c := s.As("ann")
		const one = "memory: 8M\ndisks: [{ram: 1M}]"
		p := startPlugged(s, one)
		require.Empty(t, p.define(one))
		completes(t, c)(c.Snapshots().Take(t.Context(), "hot", v1.NewSnapshot{Name: "s"}))
		require.Empty(t, p.define("memory: 8M\ndisks: [{ram: 1M}, {ram: 2M}]"))
		require.Len(t, p.define(one), 1, "the guest keeps the disk")
		completes(t, c)(c.Snapshots().Revert(t.Context(), "hot", "s"))
		require.Equal(t, []int{1}, p.slots())
		require.Nil(t, p.get().Next)
	})
}

// TestSnapshotOfAStoppedVMHasItsPendingChanges: it is of the VM as that would start.
func TestSnapshotOfAStoppedVMHasItsPendingChanges(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		c := s.As("ann")
		s.AddISO("x", "x")
		p := startPlugged(s, "memory: 8M")
		require.Len(t, p.define("memory: 8M\ndisks: [{volume: main/x, bus: sata}]"), 1)
		s.act("hot", "stop")
		completes(t, c)(c.Snapshots().Take(t.Context(), "hot", v1.NewSnapshot{Name: "s"}))
		completes(t, c)(c.Snapshots().Revert(t.Context(), "hot", "s"))
		require.Len(t, p.get().Definition.Disks, 1)
	})
}

// TestChangeDuringTheMigrationOfALocalVM: the destination has the old definition, and the source deletes its own.
func TestChangeDuringTheMigrationOfALocalVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		s, far := &site{i.Add("a"), t}, i.Add("b")
		c := s.As("ann")
		p := startPlugged(s, "memory: 8M")
		const changed = "memory: 8M\nnotes: new\ndisks: [{ram: 1M}]"
		migrate := func() v1.Task {
			task, err := c.VMs().Migrate(t.Context(), "hot", client.Any, v1.Move{To: far.Address, Limit: 100})
			require.NoError(t, err)
			time.Sleep(time.Second)
			return task
		}
		task := migrate()
		err := c.VMs().SetText(t.Context(), "hot", client.Any, hotHead+changed)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "migrat")
		require.NoError(t, c.Tasks().Cancel(t.Context(), task.ID))
		time.Sleep(time.Second)
		require.Empty(t, p.define(changed))

		// What the destination is told meanwhile applies afterwards.
		task = migrate()
		there := pluggedVM{far, t}
		there.define("memory: 8M\ndisks: [{ram: 1M}, {ram: 2M}]")
		require.NoError(t, c.Wait(t.Context(), task.ID, nil))
		time.Sleep(time.Second)
		require.Equal(t, []int{1, 2}, there.slots())
	})
}
