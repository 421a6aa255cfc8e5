package fencetest

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// Dial is the type of the dial function in an initiator's configuration.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Wired is an array behind a real initiator, whose connections a test watches.
type Wired[D block.Disk] struct {
	Backend
	// Open works like Array.Open, and lets wrap intercept the node's Dial.
	Open func(node int, wrap func(Dial) Dial) D
	// Reserves reports whether a write to a connection begins with a reservation command.
	Reserves func(p []byte) bool
	// Fail has the target fail the next reservation commands; 0 ends that.
	Fail func(commands int)
	// Forget drops the reservation, the keys and a stalled write.
	Forget func()
}

// NewWired makes a Wired inside a synctest bubble. Its aborts fail after 10 s, as they do with SPDK.
type NewWired[D block.Disk] func(t *testing.T) Wired[D]

// The keys of the last owner, of the node under test, and of a node that comes after it.
const earlier, own, later = 10, 20, 30

// interference is one run of an operation, with one event before one of its reservation commands.
type interference[D reserved] struct {
	Wired[D]
	t               *testing.T
	old, node, next D
	event           string

	left      atomic.Int64 // commands until the event
	happen    func(net.Conn)
	overtaken bool // next has removed the node's key
}

// tripwire is a connection of the node under test.
type tripwire struct {
	net.Conn
	before func(c net.Conn, p []byte)
}

func (c tripwire) Write(p []byte) (int, error) {
	c.before(c.Conn, p)
	return c.Conn.Write(p)
}

func (x *interference[D]) wrap(dial Dial) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return tripwire{c, func(c net.Conn, p []byte) {
			if x.Reserves(p) && x.left.Add(-1) == 0 {
				x.happen(c)
			}
		}}, nil
	}
}

// scenario is an operation with what must hold after it, whatever has interfered.
type scenario[D reserved] struct {
	prepare  func(*interference[D])
	operate  func(context.Context, D) error
	overtake func(context.Context, D) error
	check    func(x *interference[D], result error, f block.Fences)
	stalled  bool // a write of the last owner never ends
}

// sweep runs a scenario once for each event and each of its commands.
func sweep[D reserved](t *testing.T, newWired NewWired[D], scenarios map[string]scenario[D]) {
	for _, name := range slices.Sorted(maps.Keys(scenarios)) {
		for _, event := range []string{"one failure", "lasting failure", "lost path", "takeover", "restart"} {
			if s := scenarios[name]; !s.stalled || event != "restart" && event != "takeover" {
				t.Run(name+", "+event, func(t *testing.T) {
					for n, happened := int64(1), true; happened && !t.Failed(); n++ {
						synctest.Test(t, func(t *testing.T) {
							t.Logf("before command %d", n)
							happened = s.run(&interference[D]{Wired: newWired(t), t: t, event: event}, n)
						})
					}
				})
			}
		}
	}
}

func (s scenario[D]) run(x *interference[D], n int64) (happened bool) {
	t, direct := x.t, func(d Dial) Dial { return d }
	defer x.FinishWrite()
	patiently := func(f func(context.Context, D) error, d D) error {
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second) // an abort fails meanwhile
		defer cancel()
		return f(ctx, d)
	}
	x.old, x.node, x.next = x.Open(1, direct), x.Open(2, x.wrap), x.Open(3, direct)
	s.prepare(x)
	if s.stalled {
		x.StallWrite()
		start(x.old, block.Write, sector(9))
	}
	synctest.Wait()
	over := make(chan struct{})
	x.happen = func(c net.Conn) {
		defer close(over)
		switch x.event {
		case "one failure":
			x.Fail(1)
		case "lasting failure":
			x.Fail(1 << 30)
		case "lost path":
			_ = c.Close()
		case "takeover":
			x.overtaken = patiently(s.overtake, x.next) == nil
		case "restart":
			x.Forget()
		}
	}
	x.left.Store(n)
	result := patiently(s.operate, x.node)
	if happened = x.left.Swap(-1) <= 0; happened {
		<-over
	}
	x.Fail(0)
	if s.stalled {
		require.Error(t, result, "the last owner's write is still running")
		require.Error(t, patiently(s.operate, x.node), "the last owner's write is still running")
	}
	time.Sleep(2 * time.Second) // paths return
	s.check(x, result, fences(t, x.next))
	return happened
}

// writes reports whether a write of the node is acknowledged within a second.
func (x *interference[D]) writes() bool {
	select {
	case err := <-start(x.node, block.Write, sector(2)):
		return err == nil
	case <-time.After(time.Second):
		return false
	}
}

// SharedInterference checks Fence and Unfence with a fault or a takeover before each of their commands.
func SharedInterference(t *testing.T, newWired NewWired[block.Shared]) {
	type run = *interference[block.Shared]
	fence := scenario[block.Shared]{
		prepare:  func(x run) { require.NoError(x.t, x.old.Fence(x.t.Context(), earlier)) },
		operate:  func(ctx context.Context, d block.Shared) error { return d.Fence(ctx, own, earlier) },
		overtake: func(ctx context.Context, d block.Shared) error { return d.Fence(ctx, later, earlier, own) },
		check: func(x run, result error, f block.Fences) {
			switch {
			case x.overtaken:
				require.Equal(x.t, block.Fences{Owner: later, Keys: []uint64{later}}, f)
				require.False(x.t, x.writes())
			case x.event == "restart":
				require.False(x.t, result == nil && f.Owner != own && x.writes(), "without a reservation")
			case result == nil && x.event != "takeover":
				require.Equal(x.t, block.Fences{Owner: own, Keys: []uint64{own}}, f)
			default:
				require.NotZero(x.t, f.Owner, "without a reservation the last owner may write")
			}
		},
	}
	stalled, again, unfence := fence, fence, fence
	stalled.stalled = true
	again.prepare = func(x run) { require.NoError(x.t, x.node.Fence(x.t.Context(), earlier)) }
	unfence.prepare = func(x run) { require.NoError(x.t, x.node.Fence(x.t.Context(), own)) }
	unfence.operate = func(ctx context.Context, d block.Shared) error { return d.Unfence(ctx) }
	unfence.check = func(x run, result error, f block.Fences) {
		if x.overtaken {
			require.EqualValues(x.t, later, f.Owner)
		} else if result == nil && x.event != "takeover" {
			require.Zero(x.t, f.Owner)
		}
	}
	sweep(t, newWired, map[string]scenario[block.Shared]{"Fence": fence, "Fence of a stalled write": stalled, "Fence with a new key": again, "Unfence": unfence})
}

// RegistryInterference is the same for Register and Evict.
func RegistryInterference(t *testing.T, newWired NewWired[block.Registry]) {
	type run = *interference[block.Registry]
	holds := func(x run, result error, f block.Fences) bool {
		if !slices.Contains(f.Keys, own) || f.Owner == 0 {
			require.False(x.t, x.writes(), "without a key or a reservation: %+v", f)
			require.True(x.t, result != nil || x.event == "takeover" || x.event == "restart", "%+v", f)
		}
		return result == nil
	}
	register := scenario[block.Registry]{
		prepare: func(run) {},
		operate: func(ctx context.Context, r block.Registry) error { return r.Register(ctx, own) },
		overtake: func(ctx context.Context, r block.Registry) error {
			if err := r.Register(ctx, later); err != nil {
				return err
			}
			return r.Evict(ctx, own)
		},
		check: func(x run, result error, f block.Fences) { holds(x, result, f) },
	}
	evict := scenario[block.Registry]{
		prepare: func(x run) {
			for i, r := range []block.Registry{x.old, x.node, x.next} {
				require.NoError(x.t, r.Register(x.t.Context(), []uint64{earlier, own, later}[i]))
			}
		},
		operate:  func(ctx context.Context, r block.Registry) error { return r.Evict(ctx, earlier) },
		overtake: func(ctx context.Context, r block.Registry) error { return r.Evict(ctx, own) },
		check: func(x run, result error, f block.Fences) {
			if holds(x, result, f) {
				require.NotContains(x.t, f.Keys, uint64(earlier))
			}
			require.True(x.t, f.Owner != 0 || x.event == "restart", "without a reservation the victim may write")
			require.False(x.t, x.overtaken && slices.Contains(f.Keys, own), "an evicted node is back")
		},
	}
	stalled, holder := evict, evict
	stalled.stalled = true
	holder.prepare = func(x run) {
		require.NoError(x.t, x.node.Register(x.t.Context(), own))
		evict.prepare(x)
	}
	sweep(t, newWired, map[string]scenario[block.Registry]{"Register": register, "Evict": evict, "Evict by the holder": holder, "Evict of a stalled write": stalled})
}
