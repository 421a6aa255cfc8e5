package iscsi

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// These tests have paths and targets that are impaired, but not dead.

func TestPathThatStallsOnWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stalls atomic.Int32
		target, c := newTarget(t, 2, groups, func(f *memtarget.Target) {
			f.MisbehaveAt = func(portal int, h *pdu.Header) memtarget.Fault {
				if portal == 0 && h.Op() == pdu.Command && h[32] == write16 {
					stalls.Add(1)
					return memtarget.Stall
				}
				return memtarget.None
			}
		})
		target.SetState(0, stateOptimized)
		target.SetState(1, stateNonOptimized)
		c.timeouts = scsi.Timeouts{}
		d := open(t, c)
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
			require.NoError(t, putSector(d, 0, 1))
		}
		require.InDelta(t, 4, stalls.Load(), 1)
		require.Contains(t, d.Paths()[0].Why, "stalls under load")
		target.Shut(1)
		time.Sleep(time.Second)
		require.Equal(t, "active", d.Paths()[0].State, "as the last path")
	})
}

func TestPassingSenseErrors(t *testing.T) {
	for name, c := range map[string]struct {
		status memtarget.Status
		lasts  time.Duration
		want   error
	}{
		"internal target failure": {memtarget.Status{Key: keyHardware, Code: 0x4400}, 200 * time.Millisecond, nil},
		"communication failure":   {memtarget.Status{Key: keyNotReady, Code: codeLinkFailure}, 200 * time.Millisecond, nil},
		"lasting failure":         {memtarget.Status{Key: keyHardware, Code: 0x4400}, time.Minute, block.ErrMedium},
		"becoming ready":          {memtarget.Status{Key: keyNotReady, Code: 0x0401}, time.Minute, nil},
	} {
		simulate(t, name, func(t *testing.T) {
			until := time.Now().Add(c.lasts)
			_, config := newTarget(t, 1, func(f *memtarget.Target) {
				f.Override = func(_ int, cdb []byte) *memtarget.Status {
					c.status.Status = statusCheck
					if cdb[0] == write16 && time.Now().Before(until) {
						return &c.status
					}
					return nil
				}
			})
			config.timeouts = scsi.Timeouts{}
			require.ErrorIs(t, putSector(open(t, config), 0, 1), c.want)
		})
	}
}

func TestTruncatedKeyList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1, func(f *memtarget.Target) {
			f.AlterData = func(cdb, out []byte) []byte {
				if cdb[0] == reserveIn {
					return out[:8]
				}
				return out
			}
		})
		require.ErrorContains(t, open(t, c).Fence(t.Context(), 1), "ends after 8 of 16 bytes")
	})
}

// distant delays each write.
type distant struct{ net.Conn }

func (c distant) Write(p []byte) (int, error) {
	time.Sleep(400 * time.Millisecond)
	return c.Conn.Write(p)
}

func TestDistantTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := san.Dial(ctx, network, address)
			time.Sleep(400 * time.Millisecond)
			return distant{conn}, err
		}
		require.NoError(t, putSector(joinNode(t, c, 1), 0, 1))
	})
}

// TestAbortsThatAreNeverConfirmed has a target fail every abort and reset that it has carried out.
func TestAbortsThatAreNeverConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1, func(f *memtarget.Target) { f.AbortLimit = time.Millisecond })
		old, r := joinNode(t, c, 1), joinNode(t, c, 2)
		target.StallWrite()
		defer target.FinishWrite()
		startOn(old, block.Write, 0, 1)
		synctest.Wait()
		for range 2 {
			require.ErrorIs(t, r.Evict(t.Context(), 1), block.ErrUnproven)
		}
		waived, err := r.WaiveAborts(t.Context())
		require.NoError(t, err)
		require.True(t, waived)
		require.NoError(t, r.Evict(t.Context(), 1))
		require.ErrorIs(t, r.Evict(t.Context(), 1), block.ErrUnproven, "a waiver counts once")
	})
}
