package lun

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nfs/proto"
)

// Operations of RFC 8881 and RFC 7862.
const (
	opCommit        = 5
	opLink          = 11
	opRead          = 25
	opReadDir       = 26
	opRemove        = 28
	opWrite         = 38
	opExchangeID    = 42
	opCreateSession = 43
	opDeallocate    = 62
)

// fail makes the nth operation of a kind fail. It returns the count of these operations.
func (n nas) fail(operation uint32, nth int32, with proto.Status) *atomic.Int32 {
	synctest.Wait()
	count := new(atomic.Int32)
	n.Set(func(o *options) {
		o.Fail = func(code uint32) uint32 {
			if code == operation && count.Add(1) == nth {
				return uint32(with)
			}
			return 0
		}
	})
	return count
}

// Other nodes evict only the keys that are listed.
func TestNoWriteAfterAFailedRegistration(t *testing.T) {
	for name, c := range map[string]struct {
		last      uint64
		operation uint32
		nth       int32
	}{
		"the key":                   {0, opLink, 1},
		"the server":                {0, opLink, 2},
		"the first reservation":     {0, opLink, 3},
		"the inherited reservation": {1, opLink, 3},
		"the retired key":           {1, opLink, 4},
		"the last reservation":      {1, opRemove, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withNAS(t, options{}, func(t *testing.T, n nas) {
				r := n.open(c.last)
				n.fail(c.operation, c.nth, proto.ErrIO)
				require.ErrorIs(t, r.Register(t.Context(), 2), proto.ErrIO)
				require.ErrorIs(t, block.WriteAt(r, make([]byte, sector), 0), block.ErrNotSent)
				require.NoError(t, r.Register(t.Context(), 2))
				f, err := r.Fences(t.Context())
				require.NoError(t, err)
				require.Equal(t, block.Fences{Keys: []uint64{2}, Owner: 2}, f)
				require.NotContains(t, n.Names(lunPath), retired.of(1))
			})
		})
	}
}

// Of two nodes that evict each other, the one whose key is retired first loses, even while it still has its client.
func TestRetiredNodeEvictsNobody(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		a, b := n.open(1), n.open(2)
		n.fail(opCreateSession, 1, proto.ErrIO)
		require.ErrorIs(t, a.Evict(t.Context(), 2), block.ErrUnproven)
		require.ErrorIs(t, b.Evict(t.Context(), 1), block.ErrFenced)
		require.NoError(t, block.WriteAt(a, make([]byte, sector), 0))
	})
}

func TestHalfRetiredNodeDoesNotEvictItself(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		a, b := n.open(1), n.open(2)
		n.fail(opRemove, 1, proto.ErrIO)
		require.ErrorIs(t, a.Evict(t.Context(), 2), proto.ErrIO)
		require.NoError(t, b.Evict(t.Context(), 1))
		require.NoError(t, block.WriteAt(b, make([]byte, sector), 0))
	})
}

func TestDisplacedClaimIsRepeated(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		victim, r := n.open(1), n.open(2)
		n.fail(opCreateSession, 1, proto.ErrStaleClient)
		require.NoError(t, r.Evict(t.Context(), 1))
		require.ErrorIs(t, victim.WriteUnchecked(t.Context(), make([]byte, sector), 0), block.ErrFenced)
	})
}

func TestProbeRepeatsUntilTheServerHasWaited(t *testing.T) {
	for waits, rounds := range map[bool]int{true: 1, false: probeRounds} {
		withNAS(t, options{ReplacesBusy: true}, func(t *testing.T, n nas) {
			r, counts := n.open(1), map[uint32]int{}
			n.Set(func(o *options) {
				o.Fail = func(code uint32) uint32 {
					// A write takes no time, and none succeeds after the claim. So none is late.
					counts[code]++
					claimed := counts[opExchangeID]%2 == 0
					if code == opWrite && claimed || waits && code == opCreateSession && counts[code] == 2 {
						return uint32(proto.ErrDelay)
					}
					return 0
				}
				o.RoundTrip = time.Millisecond
			})
			require.NoError(t, r.ProbeDrain(t.Context(), 0))
			synctest.Wait()
			require.Equal(t, 2*rounds, counts[opExchangeID], "each round has a victim, and one claim of its ID")
		})
	}
}

func TestProbeCountsNoRoundWithoutAWrite(t *testing.T) {
	for delays, want := range map[int]error{3 * probeStreams: block.ErrLateWrite, 1 << 30: errIdleVictim} {
		withNAS(t, options{ReplacesBusy: true, WriteTime: time.Millisecond}, func(t *testing.T, n nas) {
			r := n.open(1)
			n.Set(func(o *options) { o.Delay = delays })
			require.ErrorIs(t, r.ProbeDrain(t.Context(), 0), want)
		})
	}
}

func TestOnlyAnIOErrorReachesTheGuest(t *testing.T) {
	for _, status := range []proto.Status{proto.ErrNoHandle, proto.ErrServerFault, proto.ErrMoved, proto.ErrInvalid, 12345} {
		for operation, op := range map[uint32]block.Op{opRead: block.Read, opWrite: block.Write, opCommit: block.Flush, opDeallocate: block.Discard} {
			withNAS(t, options{}, func(t *testing.T, n nas) {
				r := n.open(1)
				n.fail(operation, 1, status)
				err := block.Do(r, &block.Request{Op: op, Length: sector, Pieces: [][]byte{make([]byte, sector)}})
				require.ErrorIs(t, err, block.ErrNotSent, "%d", status)
				time.Sleep(time.Second)
				require.Equal(t, block.RegistryState{Up: 1}, r.State())
			})
		}
	}
}

func TestProbeFailsWithItsVictim(t *testing.T) {
	for _, operation := range []uint32{opCreateSession, opWrite} {
		withNAS(t, options{WriteTime: time.Millisecond}, func(t *testing.T, n nas) {
			r := n.open(1)
			n.fail(operation, 1, proto.ErrIO)
			require.ErrorIs(t, r.ProbeDrain(t.Context(), 0), proto.ErrIO)
		})
	}
}

func TestErrorsOfRequests(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		r, data := n.open(1), make([]byte, sector)
		require.Error(t, block.WriteAt(r, data, r.Info().Size), "it would extend the file")

		discards := n.fail(opDeallocate, 1, proto.ErrNotSupported)
		require.NoError(t, block.Do(r, &block.Request{Op: block.Flush, Length: 4096}))
		require.Zero(t, discards.Load())
		for range 2 {
			require.NoError(t, block.Do(r, &block.Request{Op: block.Discard, Length: 4096}))
		}
		require.EqualValues(t, 1, discards.Load())

		n.fail(opRead, 1, proto.ErrIO)
		require.ErrorIs(t, block.ReadAt(r, data, 0), block.ErrMedium)
		n.fail(opRead, 1, proto.ErrBadSession)
		require.ErrorIs(t, block.ReadAt(r, data, 0), block.ErrNotSent)
	})
}

// The connection ends before each reply of an eviction in turn. The victim's key may be retired by then, although
// its client has not been replaced.
func TestEvictionThatLosesItsConnectionIsUnproven(t *testing.T) {
	for lost, finished := 1, false; !finished; lost++ {
		withNAS(t, options{}, func(t *testing.T, n nas) {
			n.open(1)
			var conn net.Conn
			n.config.Share.Dial = func(ctx context.Context, network, address string) (c net.Conn, err error) {
				conn, err = n.Dial(ctx, network, address)
				return conn, err
			}
			r := n.open(2)
			first, replies := conn, 0
			n.Set(func(o *options) {
				o.Tamper = func(reply []byte) []byte {
					replies++
					if replies == lost {
						_ = first.Close()
					}
					return reply
				}
			})
			err := r.Evict(t.Context(), 1)
			finished = err == nil
			if finished {
				require.Greater(t, lost, 3, "an eviction lists the keys, retires one, and replaces its client")
			} else {
				assert.ErrorIs(t, err, block.ErrUnproven, "reply %d", lost)
			}
		})
	}
}

func TestEvictionThatTimesOutIsUnproven(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		n.open(1)
		r := n.open(2)
		ctx, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		require.ErrorIs(t, r.Evict(ctx, 1), block.ErrUnproven)
	})
}

// A busy server asks for a later attempt until the eviction's time is over. A broken one fails at once.
func TestEvictionThatTheServerRefusesIsUnproven(t *testing.T) {
	steps := map[string]uint32{"listing": opReadDir, "retiring": opRemove, "expelling": opExchangeID}
	servers := map[string]proto.Status{"busy": proto.ErrDelay, "broken": proto.ErrIO}
	for step, operation := range steps {
		for server, status := range servers {
			t.Run(step+"/"+server, func(t *testing.T) {
				withNAS(t, options{}, func(t *testing.T, n nas) {
					n.open(1)
					r := n.open(2)
					synctest.Wait()
					n.Set(func(o *options) {
						o.Fail = func(code uint32) uint32 {
							if code == operation {
								return uint32(status)
							}
							return 0
						}
					})
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					require.ErrorIs(t, r.Evict(ctx, 1), block.ErrUnproven)
				})
			})
		}
	}
}
