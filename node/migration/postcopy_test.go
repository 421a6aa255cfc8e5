package migration_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/vm"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// The connections of a post-copy migration, in their order.
const controlConn, urgentConn, backgroundConn = 0, 1, 2

// hectic is a guest on its way from first to second, which rewrites 4 MiB in each round.
type hectic struct {
	*nodetest.Link
	t             *testing.T
	first, second *node.Node
	source        *vm.VM
	free          uint64        // memory of first without the VM
	stalled       chan struct{} // see stallBackground
}

func newHectic(t *testing.T) *hectic {
	return hecticOn(t, nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination))
}

func hecticOn(t *testing.T, first, second *node.Node) *hectic {
	h := &hectic{t: t, first: first, second: second, free: first.Memory.Usage().Free}
	var err error
	h.source, err = h.first.VMs.Find("web")
	require.NoError(t, err)
	require.NoError(t, h.source.Start())
	h.Link = &nodetest.Link{Receive: h.second.Migrations.Receive, Round: func() { h.source.Terminal().Type([]byte("W")) }}
	synctest.Wait()
	h.Round()
	synctest.Wait()
	return h
}

func options(postCopy bool) migration.Options {
	return migration.Options{To: "second", AllowPostCopy: postCopy, Downtime: nodetest.Downtime}
}

func (h *hectic) migrate(ctx context.Context) <-chan error {
	done := make(chan error, 1)
	go func() {
		done <- h.first.Migrations.Migrate(ctx, "web", h.Dial, options(true))
	}()
	return done
}

// stallBackground starts the migration, and returns when the VM has switched over. The background
// transfer stands still until stalled is closed.
func (h *hectic) stallBackground(ctx context.Context) (<-chan error, *vm.VM) {
	h.stalled = make(chan struct{})
	var background atomic.Int64 // a large VM has further connections before it
	h.Before = func(conn int, p []byte) {
		if len(p) > 0 && p[0] == 'n' && bytes.Contains(p, []byte(`"node":`)) && !bytes.Contains(p, []byte("urgent")) {
			background.Store(int64(conn))
		}
		if conn != controlConn && conn == int(background.Load()) && len(p) > 4096 {
			<-h.stalled
		}
	}
	done := h.migrate(ctx)
	for range 600 {
		time.Sleep(100 * time.Millisecond)
		if w, err := h.second.VMs.Find("web"); err == nil && w.Status().State == hv.StateRunning {
			time.Sleep(100 * time.Millisecond)
			return done, w
		}
	}
	require.FailNow(h.t, "no switchover", "the migration has ended with %v", <-done)
	return nil, nil
}

// intact has a guest check all its pages.
func intact(t *testing.T, v *vm.VM) {
	t.Helper()
	before := nodetest.Output(v)
	require.NotContains(t, before, "!")
	v.Terminal().Type([]byte("W"))
	time.Sleep(10 * time.Second)
	require.Equal(t, before+"w", nodetest.Output(v))
}

func (h *hectic) hasMoved() {
	h.t.Helper()
	_, err := h.first.VMs.Find("web")
	require.ErrorIs(h.t, err, errdefs.ErrNoVM)
	require.Equal(h.t, h.free, h.first.Memory.Usage().Free)
	w, err := h.second.VMs.Find("web")
	require.NoError(h.t, err)
	require.NotContains(h.t, nodetest.Output(w), "ready", "it goes on, and does not start anew")
	intact(h.t, w)
}

func TestPostCopyMovesAGuestThatNeverConverges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		require.ErrorIs(t, h.first.Migrations.Migrate(t.Context(), "web", h.Dial, options(false)), migrate.ErrNotConverging)
		synctest.Wait()
		require.NoError(t, <-h.migrate(t.Context()))
		h.hasMoved()
	})
}

// evicting makes a node with swap that evicts pages at random.
func evicting(t *testing.T, name, vms string) *node.Node {
	m := nodetest.NewMachine(t, 128*mib)
	m.AddDisk(1 * mib)
	swap, err := ram.NewSparse(130*mib, nil, m.Arena)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, swap.Close()) })
	m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdc", Driver: "ram", Disk: swap})
	m.Host.RandomEviction = true
	n, err := m.NewNode(t, "node: {name: "+name+", state: sdb, swap: {device: sdc}}\n"+vms)
	require.NoError(t, err)
	return n
}

func TestPostCopyOfADynamicVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hecticOn(t, evicting(t, "first", "vms: [{name: web, kernel: talk, memory: 128M, memory-min: 64M}]"),
			evicting(t, "second", "vms: [{name: own, kernel: talk, memory: 8M}]"))
		done, w := h.stallBackground(t.Context())
		time.Sleep(20 * time.Second)
		s, _ := h.source.Memory().Dynamic()
		require.NotZero(t, s.Swapped+s.Compressed, "the source serves pages that are not resident")
		_, dynamic := w.Memory().Dynamic()
		require.True(t, dynamic)
		require.Empty(t, done)
		close(h.stalled)
		require.NoError(t, <-done)
		h.hasMoved()
	})
}

func TestPostCopyIsNotUsedForAQuietGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		h.Round = func() {}
		h.Before = func(conn int, p []byte) { require.True(t, conn == controlConn || p[0] == 'f') }
		require.NoError(t, <-h.migrate(t.Context()))
		h.hasMoved()
	})
}

func TestWhileMemoryFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		ctx, cancel := context.WithCancel(t.Context())
		done, w := h.stallBackground(ctx)
		cancel() // too late

		require.Less(t, h.first.Memory.Usage().Free, uint64(60*mib), "the source keeps its admission")
		require.ErrorIs(t, h.source.Stop(), hv.ErrMoving)
		require.Error(t, h.source.Resume())
		out, err := w.StartMigration(nil)
		require.NoError(t, err)
		_, err = out.Copy(nil)
		require.ErrorContains(t, err, "still on their way here", "as for a snapshot")
		require.NoError(t, out.Abort())

		short, end := context.WithTimeout(t.Context(), 5*time.Second)
		defer end()
		require.ErrorIs(t, h.second.Migrations.Migrate(short, "web", nil, migration.Options{}), context.DeadlineExceeded)
		off := make(chan error, 1)
		go func() { off <- h.first.VMs.ShutDown(t.Context()) }()
		time.Sleep(2 * bundle.DefaultShutdownTimeout)
		require.Empty(t, off)
		require.Empty(t, done)

		intact(t, w) // by the urgent connection alone
		close(h.stalled)
		require.NoError(t, <-done)
		require.NoError(t, <-off)
		h.hasMoved()
	})
}

// All connections break before one write of the source, from the switch to post-copy on.
func TestPostCopyWithACutAtEachStep(t *testing.T) {
	outcomes := map[bool]int{}
	for step, cut := int32(1), true; cut; step += tier.Pick[int32](3, 1, 1) {
		synctest.Test(t, func(t *testing.T) {
			h := newHectic(t)
			var writes atomic.Int32
			h.Before = func(conn int, _ []byte) {
				if (conn == urgentConn || writes.Load() > 0) && writes.Add(1) == step {
					h.Cut(migrate.ReconnectTime / 2)
				}
			}
			err := <-h.migrate(t.Context())
			time.Sleep(2 * migrate.ReconnectTime)
			cut = writes.Load() >= step
			outcomes[err == nil]++
			if err == nil {
				h.hasMoved()
				return
			}
			require.Len(t, h.second.VMs.List(), 1, "step %d: %v", step, err)
			intact(t, h.source)
		})
	}
	require.Greater(t, outcomes[false], 1)
	require.Greater(t, outcomes[true], 3)
}

func TestPostCopyLosesItsSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		done, w := h.stallBackground(t.Context())
		h.Cut(time.Hour)
		close(h.stalled)
		w.Terminal().Type([]byte("W"))
		time.Sleep(migrate.ReconnectTime - 5*time.Second)
		require.Equal(t, hv.StateRunning, w.Status().State)
		time.Sleep(10 * time.Second)
		require.Equal(t, hv.CauseSourceLost, w.Status().Reason.Cause)
		require.Empty(t, nodetest.Output(w))

		require.ErrorIs(t, <-done, migration.ErrPostCopy)
		require.Empty(t, h.first.VMs.List(), "it never resumes on the source")
		require.NoError(t, w.Start())
	})
}

func TestVMIsStoppedWhileMemoryFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		done, w := h.stallBackground(t.Context())
		require.NoError(t, w.Stop())
		require.NoError(t, <-done)
		close(h.stalled)
		require.Empty(t, h.first.VMs.List())
		time.Sleep(time.Second)
	})
}

func TestPostCopyToAnEarlierVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHectic(t)
		h.Receive = func(c io.ReadWriter) error { // as release 0.1 answers
			var hello struct{ Version int }
			_, err := io.CopyN(io.Discard, c, 5)
			require.NoError(t, err)
			require.NoError(t, json.NewDecoder(c).Decode(&hello))
			if hello.Version == 3 {
				t.Error("it would prepare the VM")
			}
			answer := fmt.Sprintf(`{"obstacles":["this node speaks version 3 of the protocol, the other one %d"]}`, hello.Version)
			_, err = c.Write(append(binary.LittleEndian.AppendUint32([]byte{'a'}, uint32(len(answer))), answer...))
			return err
		}
		require.ErrorContains(t, <-h.migrate(t.Context()), "has no post-copy migration")
		intact(t, h.source)
	})
}
