package member_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv/migrate"
	"ringo/node/health"
	"ringo/node/migration"
	"ringo/storage/block"
)

// TestMigrateImageOnLUN: what the guest writes to a qcow2 image while its memory is copied is
// there on the target, flushed or not, and the target allocates no cluster twice.
func TestMigrateImageOnLUN(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		x.a.protect("web", onImage)
		want := map[uint64]string{}
		write := func(m *machine) {
			at, letter := uint64(len(want))<<18, byte('A'+len(want))
			require.NoError(t, m.write("web", at, letter))
			want[at] = string(bytes.Repeat([]byte{letter}, 4))
		}
		from := x.a
		for _, to := range []*machine{x.b, x.c, x.a} {
			var o migration.Options
			o.BeforeFreeze = func(migrate.Target) error { // the VM still runs
				write(from)
				require.NoError(t, block.Sync(from.vm("web").Backends().Disk(0)))
				write(from)
				return nil
			}
			if to == x.c { // the source never closes its image
				o.ReportDowntime = func(time.Duration) { x.disconnect(1) }
			}
			require.NoError(t, from.Migrate(t.Context(), "web", to.name, lineTo(to, -1), o))
			time.Sleep(time.Second)
			require.Same(t, to, x.owner("web"))
			require.Empty(t, text(to, "web"), "it has not started anew")
			write(to)
			for at, letters := range want {
				require.Equal(t, letters, to.read("web", at), "on %s", to.name)
			}
			from = to
		}
	})
}

// TestNodeLosesItsPaths while others have theirs: its VM fails over, with a write under way.
func TestNodeLosesItsPaths(t *testing.T) {
	t.Run("raw", func(t *testing.T) { losePaths(t, make([]byte, mib), onLUN) })
	t.Run("qcow2", func(t *testing.T) { losePaths(t, emptyImage(t), onImage) })
}

func losePaths(t *testing.T, content []byte, definition string) {
	onArray(t, content, func(t *testing.T, x *array) {
		x.a.protect("web", definition)
		x.disconnect(0)
		time.Sleep(8 * time.Second)
		problems := x.a.Node.Problems()
		require.Len(t, problems, 2)
		require.Contains(t, problems[0].Text, "the path to LUN array/1 by 10.1.0.2:3260 is down, and 0 of 1 are usable")
		require.Equal(t, health.Criticalf(health.DiskWait, "vm web", "the VM web waits for its disk array/1: there is no path to the LUN"), problems[1])
		x.connect(0)
		time.Sleep(time.Minute)
		require.Same(t, x.a, x.owner("web"), "a short outage is waited for")
		require.Empty(t, x.a.Node.Problems())

		x.disconnect(0)
		written := make(chan error, 1)
		go func() { written <- x.a.write("web", 0, 'A') }()
		time.Sleep(40 * time.Second)
		next := x.owner("web")
		require.NotNil(t, next)
		require.NotSame(t, x.a, next)
		require.Error(t, <-written)
		require.NoError(t, next.write("web", 0, 'B'))
	})
}

// TestTargetCannotFence: the target of a live migration loses its paths at the commit.
func TestTargetCannotFence(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		var o migration.Options
		o.BeforeFreeze = func(migrate.Target) error {
			x.disconnect(1)
			return nil
		}
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), o))
		time.Sleep(2 * time.Minute)
		next := x.owner("web")
		require.NotNil(t, next)
		require.NoError(t, next.write("web", 0, 'A'))
	})
}

// TestImageFailsToLoad on the target of a live migration: the VM starts anew, with its disk.
func TestImageFailsToLoad(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		x.a.protect("web", onImage)
		require.NoError(t, x.a.write("web", 0, 'A'))
		var o migration.Options
		o.BeforeFreeze = func(migrate.Target) error {
			x.badRead.Store(&x.portals[1])
			return nil
		}
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), o))
		time.Sleep(time.Minute)
		next := x.owner("web")
		require.NotNil(t, next)
		require.Equal(t, "ready\r\n", text(next, "web"), "it starts anew")
		require.Equal(t, "AAAA", next.read("web", 0))
		require.NoError(t, next.write("web", 0, 'B'))
	})
}

// TestArrayRestartsPortByPort: one answer before an outage of all and one after it are no sign
// that only the VM's node lacks a path.
func TestArrayRestartsPortByPort(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		v := x.a.vm("web")
		for down := 8 * time.Second; down < 14*time.Second; down += time.Second {
			x.disconnect(0)
			time.Sleep(1500 * time.Millisecond)
			x.disconnect(1)
			x.disconnect(2)
			time.Sleep(down)
			x.connect(1)
			x.connect(2)
			time.Sleep(3 * time.Second)
			x.connect(0)
			time.Sleep(15 * time.Second)
			require.Same(t, v, x.a.vm("web"), "after %v", down)
		}
	})
}

// TestNoFailoverWithoutMemory: a VM that no other node has room for waits for its paths.
func TestNoFailoverWithoutMemory(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		for _, m := range []*machine{x.b, x.c} {
			m.protect("big-"+m.name, fmt.Sprintf("memory: %d\nkernel: talk\n", m.Node.HA.Allocatable()-4*mib))
		}
		v := x.a.vm("web")
		x.disconnect(0)
		time.Sleep(time.Minute)
		x.connect(0)
		require.Same(t, v, x.a.vm("web"))
		require.NoError(t, x.a.write("web", 0, 'A'))
	})
}
