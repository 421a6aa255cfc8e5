package san

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

// scriptedGuard answers each Restore with the next of its results.
type scriptedGuard struct {
	ownGuard
	results []error
	lost    error
}

func (g *scriptedGuard) Restore(context.Context, string, block.Shared) (err error) {
	err, g.results = g.results[0], g.results[1:]
	return err
}

func (g *scriptedGuard) Lost(_ string, why error) { g.lost = why }

func TestRestoreEndsWhenTheLUNIsAnothersOrClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodesOf(t, &memtarget.Target{})("a")
		u, err := m.open(t.Context(), "array/1", "VM web")
		require.NoError(t, err)
		g := &scriptedGuard{log: log.New(), results: []error{block.ErrGone, nil, block.ErrFenced, nil}}
		r := m.newReservation(u, "web", g)
		u.lost = block.ErrFenced
		r.restore()
		require.NoError(t, errors.Join(u.lost, g.lost), "a passing error is tried again")
		r.restore()
		require.ErrorIs(t, g.lost, block.ErrFenced)

		owner := &Owner{VM: "web"}
		u.writer = owner
		m.Sever(owner)
		require.Nil(t, u.writer, "its requests would wait for the reservation")
		synctest.Wait()
		_ = r.close() // Sever has closed the disk
		require.Error(t, r.attempt())
		require.Len(t, g.results, 1, "nothing is reserved after the release")
	})
}

func TestNodeTakesNoLUNThatAnotherHasReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := nodesOf(t, &memtarget.Target{})
		h, err := node("a").OpenReserved(t.Context(), "array/1", "swap")
		require.NoError(t, err)
		defer h.Close()
		_, err = node("b").OpenReserved(t.Context(), "array/1", "swap")
		require.ErrorIs(t, err, block.ErrFenced)
	})
}

// refusingLUN fails each Fence.
type refusingLUN struct {
	block.Shared
	err error
}

func (l refusingLUN) Fence(context.Context, uint64, ...uint64) error { return l.err }

func TestUnprovenFenceIsNoLackOfReservations(t *testing.T) {
	lun := refusingLUN{err: errors.Join(block.ErrUnproven, block.ErrUnsupported)}
	require.ErrorIs(t, ownGuard{log: log.New()}.Reserve(t.Context(), "web", lun), block.ErrUnproven)
}
