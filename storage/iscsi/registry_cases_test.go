package iscsi

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/testkit/tier"
)

// anyTargetCases need only an array's configuration.
var anyTargetCases = []arrayCase{
	{"three writers", 1, threeWriters},
	{"withheld writes", 1, withheldWrites},
	{"fencing probe", 1, fencingProbe},
	{"lost path", 1, lostPath},
	{"sessions of a disk", 1, sessionsOfADisk},
	{"sessions of a registry", 1, sessionsOfARegistry},
}

// registryCases use a Registry on an array.
var registryCases = append([]arrayCase{
	{"registry after a restart", 1, func(t *testing.T, a *array) { afterRestart(t, a, true) }},
	{"registry after a forgetful restart", 1, func(t *testing.T, a *array) { afterRestart(t, a, false) }},
	{"registry beside a standby port", 1, besideStandby},
	{"lost path in one portal group", 1, func(t *testing.T, a *array) {
		a.config.Portals = []string{a.config.Portals[0], a.config.Portals[0]}
		lostPath(t, a)
	}},
}, anyTargetCases...)

func TestRegistryOnTgt(t *testing.T) {
	tier.Long(t)
	onTgt := func(t *testing.T) *array {
		g, c := startTgt(t)
		c.Portals, c.timeouts = []string{g.Portal, g.Portal}, arrayTimes()
		return &array{config: c, restart: func(bool) { require.NoError(t, g.Restart()) }}
	}
	for _, c := range anyTargetCases {
		t.Run(c.name, func(t *testing.T) { c.run(t, onTgt(t)) })
	}
	t.Run("restart", func(t *testing.T) { afterRestart(t, onTgt(t), false) })
}

func requireFences(t *testing.T, r *Registry, owner uint64, keys ...uint64) {
	t.Helper()
	f, err := r.Fences(t.Context())
	require.NoError(t, err)
	require.Equal(t, block.Fences{Owner: owner, Keys: keys}, f)
}

// evictUntilProven repeats an Evict whose reset gets no answer, as a node does. tgt keeps one task
// management request for each command, so an ABORT TASK of another writer can displace the reset.
func evictUntilProven(t *testing.T, r *Registry, key uint64) (err error) {
	for limit := 2 * time.Second; limit < time.Minute; limit *= 2 {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		err = r.Evict(ctx, key)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			break
		}
		t.Log("again:", err)
	}
	return err
}

// threeWriters evicts the holder and a missing key while all write. The others notice nothing.
func threeWriters(t *testing.T, a *array) {
	const streams, rounds = 4, 60
	nodes := []*Registry{joinNode(t, a.config, 1), joinNode(t, a.config, 2), joinNode(t, a.config, 3)}
	requireFences(t, nodes[2], 1, 1, 2, 3)
	var work, begun sync.WaitGroup
	evicted := make(chan struct{})
	for sector := range len(nodes) * streams {
		r := nodes[sector/streams]
		begun.Add(1)
		work.Go(func() {
			assert.NoError(t, putSector(r, sector, 1))
			begun.Done()
			for left := rounds; left > 0; time.Sleep(time.Millisecond) {
				if err := putSector(r, sector, byte(left)); err != nil {
					assert.Same(t, nodes[0], r, err)
					return
				}
				select {
				case <-evicted:
					left--
				default:
				}
			}
			assert.NotSame(t, nodes[0], r, "an evicted node writes")
		})
	}
	begun.Wait()
	assert.NoError(t, evictUntilProven(t, nodes[1], 1))
	for sector := range streams {
		assert.NoError(t, putSector(nodes[1], sector, 0xff))
	}
	assert.NoError(t, evictUntilProven(t, nodes[2], 9))
	close(evicted)
	work.Wait()
	requireFences(t, nodes[2], 2, 2, 3)
	for sector := range len(nodes) * streams {
		assert.Equal(t, []byte{0xff, 1, 1}[sector/streams], sectorFill(t, nodes[0], sector))
	}
	for i, registered := range []int{0, 2, 2} {
		awaitState(t, nodes[i], 2, registered)
	}
}

// withhold has a new node send writes to the first sectors, and give them up while a proxy has them.
// They are several, since a unit attention stops only the first.
func withhold(t *testing.T, c Config, node int) (deliver func()) {
	p := &proxy{dial: c.Dial}
	c.Dial, c.Portals, c.timeouts.Poll = p.Dial, c.Portals[:1], time.Hour
	r := joinNode(t, c, node)
	require.NoError(t, putSector(r, withheld, 1))
	release := p.hold()
	t.Cleanup(release)
	var all []answerTo
	for sector := range withheld {
		all = append(all, startOn(r, block.Write, sector, byte(node)))
	}
	for p.held.Load() < withheld*(48+512) {
		time.Sleep(time.Millisecond)
	}
	r.Disconnect()
	for _, done := range all {
		require.ErrorIs(t, <-done, block.ErrUnanswered)
	}
	return func() {
		release()
		p.links.Wait()
	}
}

const withheld = 4

func withheldWrites(t *testing.T, a *array) {
	deliver := withhold(t, a.config, 1)
	r := joinNode(t, a.config, 2)
	require.NoError(t, r.Evict(t.Context(), 1))
	deliver()
	for sector := range withheld {
		require.Zero(t, sectorFill(t, r, sector))
	}

	withhold(t, a.config, 3)() // without Evict they land
	for end := time.Now().Add(time.Minute); sectorFill(t, r, withheld-1) != 3; time.Sleep(10 * time.Millisecond) {
		require.True(t, time.Now().Before(end))
	}
}

// fencingProbe runs the probe twice. Afterwards each path writes, also when another node is the holder.
func fencingProbe(t *testing.T, a *array) {
	second := a.config
	second.Instance = 1
	r, b := openNode(t, a.config, 1), openNode(t, second, 1)
	require.NoError(t, fenceprobe.Run(t.Context(), r, b, 11, 12, 4096))
	require.NoError(t, fenceprobe.Run(t.Context(), r, b, 13, 14, 4096))
	requireFences(t, r, 13, 13)
	require.Zero(t, sectorFill(t, r, 8))
	require.NoError(t, b.Close())
	require.NoError(t, putSector(joinNode(t, a.config, 2), 0, 2))
	require.NoError(t, r.Register(t.Context(), 1))
	requireWritesAgain(t, r, 1)
}

// requireWritesAgain allows one conflict, which LIO gives after it has removed another registration
// of the same initiator. Register has to end that, and to keep the reservation.
func requireWritesAgain(t *testing.T, r *Registry, key uint64) {
	t.Helper()
	before, err := r.Fences(t.Context())
	require.NoError(t, err)
	for i := 0; i < 100 && err == nil; i++ {
		err = putSector(r, 0, 1)
	}
	if err != nil {
		require.ErrorIs(t, err, block.ErrFenced)
		require.NoError(t, r.Register(t.Context(), key))
		requireEachPathWrites(t, r)
	}
	requireFences(t, r, before.Owner, before.Keys...)
}

func requireEachPathWrites(t *testing.T, r *Registry) {
	t.Helper()
	for i, p := range r.Paths() {
		if p.State == "active" || p.State == "slower" {
			_, err := r.Session(i).Exec(blocks(write16, 0, 1), nil, sectorOf(1))
			require.NoError(t, err)
		}
	}
	require.NoError(t, putSector(r, 0, 1))
}

// lostPath changes the key of a node that is not the holder when a path is lost, and when it returns.
func lostPath(t *testing.T, a *array) {
	holder := joinNode(t, a.config, 2)
	p, c := &proxy{dial: a.config.Dial}, a.config
	c.Portals = []string{c.Portals[0], "proxy:3260"}
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == c.Portals[1] {
			return p.Dial(ctx, network, a.config.Portals[1])
		}
		return a.config.Dial(ctx, network, address)
	}
	r := joinNode(t, c, 1)
	p.hold()()
	r.Session(1).End(net.ErrClosed)
	awaitState(t, r, 1, 1)
	require.NoError(t, r.Register(t.Context(), 11))
	require.NoError(t, r.Evict(t.Context(), 1))
	requireFences(t, holder, 2, 2, 11)
	requireWritesAgain(t, r, 11)

	p.links.Wait()
	p.gate.Store(nil)
	awaitState(t, r, 2, 1)
	require.NoError(t, r.Register(t.Context(), 12))
	require.NoError(t, holder.Sweep(t.Context(), 11))
	awaitState(t, r, 2, 2)
	requireEachPathWrites(t, r)
}

func afterRestart(t *testing.T, a *array, withMetadata bool) {
	one, two := joinNode(t, a.config, 1), joinNode(t, a.config, 2)
	a.restart(withMetadata)
	awaitState(t, one, 2, 0)
	awaitState(t, two, 2, 0)
	require.ErrorIs(t, putSector(one, 0, 1), block.ErrNotSent)
	require.NoError(t, two.Register(t.Context(), 12))
	require.NoError(t, two.Evict(t.Context(), 1, 2))
	requireFences(t, two, 12, 12)
	requireEachPathWrites(t, two)
	require.NoError(t, one.Register(t.Context(), 11))
	requireEachPathWrites(t, one)
}

func besideStandby(t *testing.T, a *array) {
	r := joinNode(t, a.config, 1)
	a.setState(0, stateStandby)
	awaitState(t, r, 1, 1)
	require.NoError(t, r.Register(t.Context(), 11))
	require.NoError(t, r.Evict(t.Context(), 1))
	requireFences(t, r, 11, 11)
	requireEachPathWrites(t, r)
	a.setState(0, stateOptimized)
	awaitState(t, r, 2, 1)
}
