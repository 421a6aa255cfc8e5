package localpool

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/storage/state"
)

func memberOn(d block.Disk) (*member, error) {
	return openMember(&Env{Open: func(string, catalog.ID) (Disk, error) { return Disk{Disk: d}, nil }}, "", 1)
}

// countedCloses is a disk that cannot abort.
type countedCloses struct {
	block.Disk
	closes int
}

func (d *countedCloses) Close() error {
	d.closes++
	return nil
}

func TestAMemberClosesItsDiskOnce(t *testing.T) {
	d := &countedCloses{Disk: ram.NewBytes(make([]byte, mib), false)}
	m, err := memberOn(d)
	require.NoError(t, err)
	gate{m}.Abort(faulty.All)
	require.NoError(t, errors.Join(m.close(), m.close()))
	require.Equal(t, 1, d.closes)

	small := &countedCloses{Disk: ram.NewBytes(make([]byte, catalogOffset), false)}
	_, err = memberOn(small)
	require.Error(t, err)
	require.Equal(t, 1, small.closes)
	require.False(t, WasLocal(func() (block.Disk, error) { return small, nil }))
}

func TestAnAbortReachesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := faulty.Abortable{Injector: &faulty.Injector{Disk: ram.NewBytes(make([]byte, mib), false)}}
		m, err := memberOn(d)
		require.NoError(t, err)
		d.Hold(faulty.All)
		time.AfterFunc(time.Second, func() { gate{m}.Abort(faulty.All) })
		require.ErrorIs(t, block.ReadAt(gate{m}, make([]byte, 512), 0), block.ErrAborted)
	})
}

func TestAProbeGivesUpOnlyADiskThatIsGone(t *testing.T) {
	for _, err := range []error{nil, block.ErrMedium, block.ErrUnanswered, block.ErrGone} {
		synctest.Test(t, func(t *testing.T) {
			d := &faulty.Injector{Disk: ram.NewBytes(make([]byte, mib), false)}
			m, _ := memberOn(d)
			d.Fail(err)
			go m.probe(t.Context())
			time.Sleep(probeInterval + time.Second)
			require.Equal(t, err == block.ErrGone, m.lost.Load(), err)
		})
	}
}

// onIdlePool runs a test with a pool of two disks whose Manager has ended, so that only the test attaches them.
func onIdlePool(t *testing.T, before func(*server), test func(s *server, p *Pool, id catalog.ID)) {
	onServer(t, 2, 2, 2, func(s *server) {
		before(s)
		s.pool.Manager.Close()
		s.pool.Manager = nil
		synctest.Wait()
		test(s, s.pool, s.disks[0].header().LUN)
	})
}

func TestAttachReplacesOnlyALostMember(t *testing.T) {
	onIdlePool(t, func(*server) {}, func(s *server, p *Pool, id catalog.ID) {
		attach := func() *member {
			m, err := p.attach(s.t.Context(), id)
			require.NoError(s.t, err)
			return m
		}
		first := attach()
		require.Same(s.t, first, attach())
		first.lose()
		_, changed := p.log.State()
		require.NotSame(s.t, first, attach())
		_, same := p.log.State()
		require.Equal(s.t, changed, same, "the catalog has changed")

		for name, edit := range map[string]func(*record){
			"its name":          func(r *record) { r.Catalog.RenameDisks(map[catalog.ID]string{id: "other"}) },
			"its stable name":   func(r *record) { r.Stable = nil },
			"that it is heeded": func(r *record) { r.ignore(id) },
		} {
			require.NoError(s.t, p.log.change(s.t.Context(), func(r *record) error {
				edit(r)
				return nil
			}))
			attach().lose()
			attach()
			r := p.log.latest()
			require.Equal(s.t, []any{"nvme0", "serial-0", false}, []any{r.Catalog.LUNs[id].Name, r.Stable[id], slices.Contains(r.Ignored, id)}, name)
		}
	})
}

func TestAClosedPoolAttachesNoDisk(t *testing.T) {
	onIdlePool(t, func(s *server) { s.boot(1) }, func(s *server, p *Pool, id catalog.ID) {
		_, err := p.attach(s.t.Context(), 77)
		require.ErrorIs(s.t, err, errClosed)
		_, _, err = p.open(s.t.Context(), &catalog.LUN{Name: "absent"}, 0)
		require.ErrorContains(s.t, err, "no such disk")

		s.plug(0, 1)
		open := p.env.Open
		p.env.Open = func(name string, id catalog.ID) (Disk, error) {
			p.end()
			return open(name, id)
		}
		m, err := p.attach(s.t.Context(), id)
		require.True(s.t, m == nil && errors.Is(err, errClosed), err)
		s.requireUntouched(0, func() { _, err = p.attach(s.t.Context(), id) })
		require.ErrorIs(s.t, err, errClosed)
	})
}

func TestADiskThatCannotJoinChangesNoCatalog(t *testing.T) {
	onIdlePool(t, (*server).split, func(s *server, p *Pool, id catalog.ID) {
		s.plug(0, 1)
		s.requireUntouched(0, func() {
			_, err := p.attach(s.t.Context(), id)
			require.ErrorIs(s.t, err, state.ErrDiverged)
		})
	})
	onIdlePool(t, func(s *server) { s.boot(1) }, func(s *server, p *Pool, id catalog.ID) {
		_, err := p.attach(s.t.Context(), s.disks[1].header().LUN)
		require.NoError(s.t, err)
		s.plug(0, 1)
		s.disks[0].failWrites()
		s.requireUntouched(1, func() { _, err = p.attach(s.t.Context(), id) })
		require.ErrorIs(s.t, err, block.ErrMedium)
	})
}

func TestADiskIsAdmittedOnlyWithoutItsOldCatalog(t *testing.T) {
	onIdlePool(t, func(s *server) { s.boot(1) }, func(s *server, p *Pool, id catalog.ID) {
		refused := errors.New("refused")
		admit := func() error { return p.admit(s.t.Context(), &catalog.LUN{ID: id}, func() error { return refused }) }
		require.ErrorContains(s.t, admit(), "no such disk")
		s.plug(0, 1)
		s.disks[0].Fail(block.ErrMedium)
		require.ErrorIs(s.t, admit(), block.ErrMedium)
		s.disks[0].Fail(nil)
		require.ErrorIs(s.t, admit(), refused)
		require.False(s.t, WasLocal(func() (block.Disk, error) { return s.open(s.disks[0], "") }))
	})
}
