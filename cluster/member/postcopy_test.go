package member_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

// hecticLink leads to a node. The guest rewrites 4 MiB in each round.
func hecticLink(t *testing.T, from, to *machine) *nodetest.Link {
	v, err := from.Node.VMs.Find("web")
	require.NoError(t, err)
	l := &nodetest.Link{Receive: to.Node.Migrations.Receive, Round: func() { v.Terminal().Type([]byte("W")) }}
	l.Round()
	synctest.Wait()
	return l
}

func postCopy(t *testing.T, from, to *machine, l *nodetest.Link) error {
	return from.Migrate(t.Context(), "web", to.name, l.Dial, migration.Options{AllowPostCopy: true, Downtime: nodetest.Downtime})
}

// intact has the guest check all its pages.
func intact(t *testing.T, at *machine) {
	t.Helper()
	v, err := at.Node.VMs.Find("web")
	require.NoError(t, err)
	before := text(at, "web")
	v.Terminal().Type([]byte("W"))
	time.Sleep(10 * time.Second)
	require.Equal(t, before+"w", text(at, "web"))
}

// switchOver returns when the VM runs on its destination, and the background transfer waits for stalled.
func switchOver(t *testing.T, from, to *machine, l *nodetest.Link) (done chan error, stalled chan struct{}) {
	done, stalled = make(chan error, 1), make(chan struct{})
	l.Before = func(conn int, p []byte) {
		if conn == 2 && len(p) > 4096 {
			<-stalled
		}
	}
	go func() { done <- postCopy(t, from, to, l) }()
	time.Sleep(20 * time.Second)
	v, err := to.Node.VMs.Find("web")
	require.NoError(t, err)
	require.Equal(t, hv.StateRunning, v.Status().State)
	require.Empty(t, done)
	return done, stalled
}

func TestPostCopyOutlastsTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		to := other(all, at)
		done, stalled := switchOver(t, at, to, hecticLink(t, at, to))
		drained := make(chan error, 1)
		go func() { drained <- at.Node.VMs.AwaitPostCopy(t.Context()) }()
		time.Sleep(time.Minute)
		require.Empty(t, drained)

		close(stalled)
		require.NoError(t, <-done)
		require.NoError(t, <-drained)
		_, err := at.Node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.Same(t, to, owner(t, "web", all...))
		require.Empty(t, text(to, "web"), "it goes on, and does not start anew")
		intact(t, to)

		require.NoError(t, postCopy(t, to, at, hecticLink(t, to, at)))
		intact(t, at)
	})
}

// The destination uses the volume while the source still has the VM's memory.
func TestPostCopyOnMirroredVolume(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		x.a.protect("web", onVolume)
		require.NoError(t, x.a.write("web", 0, 'a'))
		done, stalled := switchOver(t, x.a, x.b, hecticLink(t, x.a, x.b))
		x.b.flushed("web", mib, 'b')
		close(stalled)
		require.NoError(t, <-done)
		intact(t, x.b)
		x.b.flushed("web", 2*mib, 'c')
		require.Equal(t, "aaaabbbbcccc", x.b.read("web", 0)+x.b.read("web", mib)+x.b.read("web", 2*mib))
	})
}

func TestPostCopyWithoutItsSourceRestartsTheVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		to := other(all, at)
		l := hecticLink(t, at, to)
		done, stalled := switchOver(t, at, to, l)
		l.Cut(time.Hour)
		close(stalled)
		require.ErrorIs(t, <-done, migration.ErrPostCopy)
		time.Sleep(5 * time.Second)
		require.Same(t, to, owner(t, "web", all...))
		require.Equal(t, "ready\r\n", text(to, "web"))
	})
}

// All connections break before one write of the source, around the switchover.
func TestPostCopyWithCuts(t *testing.T) {
	outcomes := map[bool]int{}
	for step := int32(3); step < 12; step += tier.Pick[int32](4, 1, 1) {
		synctest.Test(t, func(t *testing.T) {
			all, at := trio(t)
			to := other(all, at)
			l := hecticLink(t, at, to)
			var writes atomic.Int32
			l.Before = func(conn int, _ []byte) {
				if (conn == 1 || writes.Load() > 0) && writes.Add(1) == step {
					l.Cut(migrate.ReconnectTime / 4)
				}
			}
			err := postCopy(t, at, to, l)
			time.Sleep(5 * time.Second)
			outcomes[err == nil]++
			if err == nil {
				require.Empty(t, text(to, "web"))
				at = to
			}
			require.Same(t, at, owner(t, "web", all...), "step %d: %v", step, err)
			require.NotContains(t, text(at, "web"), "wready", "it was not restarted")
			intact(t, at)
		})
	}
	require.Len(t, outcomes, 2)
}
