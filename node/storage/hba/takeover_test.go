package hba

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/storage/hba/hbatest"
	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
)

// oneOptimized is an array at which all requests take the first card.
func oneOptimized(change ...func(*memtarget.Target)) *memtarget.Target {
	array := newArray(change...)
	array.SetState(0, 0)
	array.SetState(1, 1)
	return array
}

// trapWrite starts a write of 9 that the first card keeps.
func trapWrite(n *node, d block.Disk) (*hbatest.Command, chan error) {
	trap := make(chan *hbatest.Command, 1)
	n.cards[0].TrapWrite(trap)
	result := inBackground(func() error { return write(d, 9) })
	return <-trap, result
}

// owner is a Disk or a Registry that takes the LUN from a key.
type owner struct {
	block.Disk
	take func(ctx context.Context, key, from uint64) error
}

var owners = map[string]func(*node) owner{
	"Disk": func(n *node) owner {
		d := n.disk("active", "slower")
		return owner{d, func(ctx context.Context, key, from uint64) error { return d.Fence(ctx, key, from) }}
	},
	"Registry": func(n *node) owner {
		r := n.registry("active", "slower")
		return owner{r, func(ctx context.Context, key, from uint64) error {
			if err := r.Register(ctx, key); err != nil {
				return err
			}
			return r.Sweep(ctx, from) // which resets nothing
		}}
	},
}

// Each stall starts a write of 9 that stays somewhere, and returns what lets it go on.
var stalls = map[string]func(*node, block.Disk) (resume func(), result chan error){
	"in the ring of a frozen driver VM that resumes": func(n *node, d block.Disk) (func(), chan error) {
		n.cards[0].Freeze(true)
		return func() { n.cards[0].Freeze(false) }, inBackground(func() error { return write(d, 9) })
	},
	"in the ring of a frozen driver VM that is killed": func(n *node, d block.Disk) (func(), chan error) {
		n.cards[0].Freeze(true)
		return n.cards[0].Restart, inBackground(func() error { return write(d, 9) })
	},
	"in Linux, where later commands overtake it": func(n *node, d block.Disk) (func(), chan error) {
		x, result := trapWrite(n, d)
		return x.Send, result
	},
	"beyond a killed driver VM": func(n *node, d block.Disk) (func(), chan error) {
		x, result := trapWrite(n, d)
		n.cards[1].Unplug() // or it would reset the LUN before the takeover
		n.cards[0].Unplug()
		n.cards[0].Restart()
		time.AfterFunc(500*time.Millisecond, n.cards[0].Plug)
		return x.SendUnlessReset, result
	},
}

// A write that the old owner has queued never lands after a takeover, also when it takes the LUN again.
func TestQueuedWriteAfterTakeover(t *testing.T) {
	for kind, open := range owners {
		for where, stall := range stalls {
			for _, again := range []bool{false, true} {
				simulate(t, fmt.Sprintf("%s, %s, again: %v", kind, where, again), func(t *testing.T) {
					ctx, array := t.Context(), oneOptimized()
					n := newNode(t, array, 1)
					old, next := open(n), open(newNode(t, array, 2))
					require.NoError(t, old.take(ctx, 10, 5))
					require.NoError(t, write(old, 1))
					resume, result := stall(n, old)

					begin := time.Now()
					require.NoError(t, next.take(ctx, 20, 10))
					require.NoError(t, write(next, 2))
					require.Zero(t, time.Since(begin), "a takeover waits for no driver VM of another node")

					taken := inBackground(func() error {
						for again && old.take(ctx, 30, 20) != nil {
							time.Sleep(100 * time.Millisecond)
						}
						return nil
					})
					time.Sleep(5 * time.Second)
					resume()
					<-taken
					require.Error(t, <-result)
					time.Sleep(time.Minute)
					require.EqualValues(t, 2, firstByte(array))
					if again {
						require.NoError(t, write(old, 3))
					}
				})
			}
		}
	}
}

// The write comes back only when the disk has noticed the loss, and has taken the LUN again by its other path.
func TestWriteOfAnEndedSessionAfterFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, array := t.Context(), oneOptimized()
		n := newNode(t, array, 1)
		old, next := n.disk("active", "slower"), newNode(t, array, 2).disk("active", "slower")
		require.NoError(t, old.Fence(ctx, 10))
		x, result := trapWrite(n, old)
		old.Session(0).End(errPathFailed)
		require.NoError(t, next.Fence(ctx, 20, 10))
		require.NoError(t, write(next, 2))
		require.NoError(t, next.Unfence(ctx))
		require.ErrorIs(t, write(old, 8), block.ErrFenced)
		require.NoError(t, old.Fence(ctx, 30))
		x.Send()
		require.ErrorIs(t, <-result, block.ErrFenced)
		require.EqualValues(t, 2, firstByte(array))
	})
}

func TestLostWriteIsRepeatedAfterAReset(t *testing.T) {
	simulate(t, "by the other path", func(t *testing.T) {
		array := oneOptimized()
		n := newNode(t, array, 1)
		d := n.disk("active", "slower")
		x, result := trapWrite(n, d)
		n.cards[0].Unplug()
		require.NoError(t, <-result)
		require.NoError(t, write(d, 2))
		n.cards[0].Plug()
		requireStates(t, d, "active", "slower")
		x.SendUnlessReset()
		require.EqualValues(t, 2, firstByte(array))
		require.Equal(t, 1, array.Resets())
	})
	simulate(t, "by the next opening", func(t *testing.T) {
		array := oneOptimized()
		n := newNode(t, array, 1)
		d := n.disk("active", "slower")
		x, result := trapWrite(n, d)
		n.cards[1].Unplug()
		n.cards[0].Unplug()
		require.NoError(t, d.Close())
		require.ErrorIs(t, <-result, block.ErrAborted)
		n.cards[1].Plug()
		time.Sleep(time.Second)
		require.NoError(t, write(n.disk("down", "slower"), 2))
		x.SendUnlessReset()
		require.EqualValues(t, 2, firstByte(array))
	})
	for name, refuses := range map[string]bool{"not if the array refuses it": true, "not if the card was not reset": false} {
		simulate(t, name, func(t *testing.T) {
			array := oneOptimized(func(a *memtarget.Target) { a.ResetResponse = map[bool]byte{true: 255}[refuses] })
			n := newNode(t, array, 1)
			d := n.disk("active", "slower")
			_, result := trapWrite(n, d)
			if refuses {
				n.cards[0].Restart()
			} else {
				n.cards[0].Kill(false)
			}
			require.NoError(t, block.ReadAt(d, make([]byte, 512), 0))
			require.ErrorIs(t, <-result, block.ErrGone)
			require.Zero(t, firstByte(array))
			require.Regexp(t, "may still (be executed|send old writes)", d.Paths()[0].Why)
		})
	}
}

func TestDisconnectEscalates(t *testing.T) {
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, oneOptimized(), 1)
			r := n.registry("active", "slower")
			require.NoError(t, r.Register(t.Context(), 1))
			x, result := trapWrite(n, r)
			r.Disconnect()
			if returns {
				time.AfterFunc(disconnectGrace/2, x.Send)
				require.NoError(t, <-result)
			} else {
				require.ErrorIs(t, <-result, block.ErrUnanswered)
			}
			time.Sleep(2 * disconnectGrace)
			requireStates(t, r, "active", "slower")
			require.Equal(t, returns, n.cards[0].Restarts() == 0)
			require.Zero(t, n.cards[1].Restarts())
		})
	}
}
