package iscsi

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/iscsi/iscsitest"
	"ringo/storage/scsi"
	"ringo/testkit/tier"
)

// startTgt has a thin unit of 64 MiB. It ends with the test.
func startTgt(t *testing.T) (*iscsitest.Tgt, Config) {
	g, err := iscsitest.StartTgt("../../build", t.TempDir(), 64<<20)
	if errors.Is(err, iscsitest.ErrNoTgt) && os.Getenv("RINGO_REQUIRE_QEMU") == "" {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(g.Close)
	return g, Config{Dial: new(net.Dialer).DialContext, Initiator: ourName, Target: g.Name, LUN: 1, Log: t.Logf, Portals: []string{g.Portal}, timeouts: unhurried}
}

func TestTgt(t *testing.T) {
	_, c := startTgt(t)
	d := open(t, c)
	info := d.Info()
	t.Logf("%+v", info)
	require.EqualValues(t, 64<<20, info.Size)
	require.True(t, info.Discard)
	disktest.Stress(t, d, 300)
	big := make([]byte, 6<<20)
	for i := range big {
		big[i] = byte(i >> 9)
	}
	require.NoError(t, block.WriteAt(d, big, 1<<20))
	got := make([]byte, len(big))
	require.NoError(t, block.ReadAt(d, got, 1<<20))
	require.Equal(t, big, got)

	c.LUN = 5
	_, err := Open(context.Background(), c)
	require.ErrorContains(t, err, "LUN 5 is no disk; the target lists [0 1]")
}

func TestTgtList(t *testing.T) {
	g, c := startTgt(t)
	units, err := List(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, units, 1, "LUN 0 is the controller")
	require.Equal(t, []any{uint16(1), uint64(64 << 20), Path{Portal: g.Portal, State: "active"}}, []any{units[0].Number, units[0].Info.Size, units[0].Path})

	require.NoError(t, g.Run("--op update --mode target --tid 1 -n DataDigest -v None"))
	_, err = List(t.Context(), c)
	require.ErrorContains(t, err, "--digests false")
}

func TestTgtAuth(t *testing.T) {
	g, c := startTgt(t)
	for _, args := range []string{
		"--op new --mode account --user node1 --password oursecretword",
		"--op new --mode account --user disks --password itssecretword",
		"--op bind --mode account --tid 1 --user node1",
		"--op bind --mode account --tid 1 --user disks --outgoing",
	} {
		require.NoError(t, g.Run(args))
	}
	_, err := Open(context.Background(), c)
	require.ErrorIs(t, err, ErrAuth)
	c.Auth = Auth{User: "node1", Secret: "oursecretword", TargetUser: "disks", TargetSecret: "itssecretword"}
	require.NoError(t, block.Sync(open(t, c)))
	c.Auth.TargetSecret = "another"
	_, err = Open(context.Background(), c)
	require.ErrorIs(t, err, ErrTargetAuth)
}

// TestTgtFenceAfterReconnect has a path come back. tgt keeps the registration of the
// session that is gone, and wants another one for the new session.
func TestTgtFenceAfterReconnect(t *testing.T) {
	ctx := context.Background()
	_, c := startTgt(t)
	d := open(t, c)
	require.NoError(t, d.Fence(ctx, 7))
	if l, err := d.transport.login(ctx, 0, c.Portals[0]); err == nil {
		_ = l.Close() // the disk's own session has ended by this
	}
	require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
	require.NoError(t, d.Unfence(ctx))
	require.Equal(t, block.Fences{}, fences(t, d))
}

// TestTgtDeadPath loses one of two networks without a word while requests are under way,
// with the time limits that users have.
func TestTgtDeadPath(t *testing.T) {
	tier.Long(t)
	if testing.Short() {
		t.Skip("takes 10 s")
	}
	_, c := startTgt(t)
	c.timeouts = scsi.DiskTimeouts
	c.Portals = append(c.Portals, c.Portals[0])
	var cable wire
	c.Dial = cable.dial
	d := open(t, c)
	eventually(t, d, "active", "active")
	end, slowest := make(chan struct{}), time.Duration(0)
	var work sync.WaitGroup
	work.Go(func() { disktest.Stress(t, d, 200) })
	work.Go(func() {
		for buf := make([]byte, 512); ; {
			select {
			case <-end:
				return
			default:
			}
			begin := time.Now()
			if !assert.NoError(t, block.ReadAt(d, buf, 0)) {
				return
			}
			slowest = max(slowest, time.Since(begin))
		}
	})
	cable.cut.Store(true)
	require.Eventually(t, func() bool { return slices.Contains(states(d), "down") }, 10*time.Second, time.Millisecond)
	disktest.Stress(t, d, 200)
	cable.cut.Store(false)
	eventually(t, d, "active", "active")
	close(end)
	work.Wait()
	t.Logf("the slowest read took %v", slowest)
	require.Less(t, slowest, 2*scsi.DiskTimeouts.NopTimeout) // which leaves room for a busy machine
}

func TestTgtTakeover(t *testing.T) {
	_, c := startTgt(t)
	takeover(t, c)
	c.Initiator = "iqn.2026-01.org.example:node3"
	require.ErrorIs(t, open(t, c).CompareAndWrite(context.Background(), 0, make([]byte, 512), make([]byte, 512)), block.ErrUnsupported)
}

// TestTgtForgottenReservation makes the LUN anew, which has no reservation then. tgt refuses APTPL.
func TestTgtForgottenReservation(t *testing.T) {
	g, c := startTgt(t)
	image := filepath.Join(t.TempDir(), "lun2")
	require.NoError(t, os.WriteFile(image, make([]byte, unitBytes), 0o600))
	create := "--op new --mode logicalunit --tid 1 --lun 300 -b " + image
	require.NoError(t, g.Run(create))
	c.LUN = 300
	var network sync.RWMutex // no connection is made while the LUN is away
	c.Dial = func(ctx context.Context, kind, address string) (net.Conn, error) {
		network.RLock()
		defer network.RUnlock()
		return new(net.Dialer).DialContext(ctx, kind, address)
	}
	d := open(t, c)
	require.NoError(t, d.Fence(t.Context(), 7))
	lost := make(chan error, 1)
	d.OnFenced(func(err error) { lost <- err })
	network.Lock()
	logout(d.Session(0))
	err := errors.Join(g.Run("--op delete --mode logicalunit --tid 1 --lun 300"), g.Run(create))
	network.Unlock()
	require.NoError(t, err)
	done := make(answers, 1)
	d.Submit(0, []*block.Request{{Op: block.Write, Length: 512, Pieces: [][]byte{sectorOf(1)}, Done: done}})
	require.ErrorContains(t, <-lost, "has forgotten")
	require.Empty(t, done)
	require.NoError(t, d.Fence(t.Context(), 7))
	require.NoError(t, (<-done).Err)
	require.Equal(t, block.Fences{Owner: 7, Keys: []uint64{7}}, fences(t, d))
}

func TestTgtNameWithCapitals(t *testing.T) {
	g, c := startTgt(t)
	image := filepath.Join(t.TempDir(), "lun")
	require.NoError(t, os.WriteFile(image, make([]byte, unitBytes), 0o600))
	c.Target, c.WithoutDigests = "iqn.2026-01.org.example:Disks", true
	require.NoError(t, g.Run("--op new --mode target --tid 2 -T "+c.Target))
	require.NoError(t, g.Run("--op new --mode logicalunit --tid 2 --lun 1 -b "+image))
	require.NoError(t, g.Run("--op bind --mode target --tid 2 -I ALL"))
	require.EqualValues(t, unitBytes, open(t, c).Info().Size)
}
