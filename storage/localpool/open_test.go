package localpool

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/part"
	"ringo/storage/state"
)

// storeText saves a text in place of the catalog of a disk, as a later one.
func (s *server) storeText(disk int, text []byte) {
	area, err := part.New(s.disks[disk].Injector, catalogOffset, catalogSize)
	require.NoError(s.t, err)
	c, err := state.OpenCopy(area)
	require.NoError(s.t, err)
	require.NoError(s.t, state.NewMirror([]*state.Copy{c}, 2).Save(text))
}

func encoded(t *testing.T, r record) []byte {
	text, _, err := new(encoder).encode(&r)
	require.NoError(t, err)
	return text
}

// requireUntouched checks that f does not write to a disk.
func (s *server) requireUntouched(disk int, f func()) {
	s.t.Helper()
	synctest.Wait() // for what a start writes in the background
	before := s.disks[disk].Count(block.Write)
	f()
	require.Equal(s.t, before, s.disks[disk].Count(block.Write))
}

func (d *drive) failWrites() {
	d.Before = func(r *block.Request) error { return map[bool]error{true: block.ErrMedium}[r.Op == block.Write] }
}

func TestWhichRecordOverrulesAnother(t *testing.T) {
	ignoring := func(id catalog.ID, adoptions uint32) *record {
		return &record{Ignored: []catalog.ID{id}, Adoptions: adoptions}
	}
	for name, c := range map[string]struct {
		own, other *record // of the disks 1 and 2
		want       bool
	}{
		"the other has none":        {&record{}, nil, false},
		"it ignores a third disk":   {&record{}, ignoring(3, 1), false},
		"it has removed the disk":   {&record{}, ignoring(1, 0), true},
		"it was adopted later":      {ignoring(2, 1), ignoring(1, 2), true},
		"it was adopted earlier":    {&record{Adoptions: 2}, ignoring(1, 1), false},
		"each has ousted the other": {ignoring(2, 1), ignoring(1, 1), false},
	} {
		s := survey{disks: []candidate{{&member{id: 1}, c.own}, {&member{id: 2}, c.other}}}
		require.Equal(t, c.want, s.overruled(s.disks[0]), name)
	}
}

// ErrNoCatalog invites an adoption from the labels, which replaces the catalog.
func TestACatalogThatCannotBeReadIsNotMissing(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		t := s.t
		require.ErrorIs(t, s.tryBoot(0), ErrNoDisk)
		s.disks[0].Fail(block.ErrGone)
		require.ErrorIs(t, s.tryBoot(0, 0), block.ErrGone)
		s.disks[0].Fail(nil)

		s.storeText(0, []byte("no catalog"))
		require.ErrorContains(t, s.tryBoot(0, 0), "cannot be decoded")
		s.requireUntouched(0, func() { s.boot(0, 1) })
		s.shutDown()
		s.storeText(0, encoded(t, record{Format: recordFormat + 1}))
		s.requireUntouched(1, func() { require.ErrorIs(t, s.tryBoot(0, 0, 1), errNewer) })
	})
}

func TestOnlyAFinishedCatalogThatListsItsDiskCounts(t *testing.T) {
	for name, change := range map[string]func(*catalog.State){
		"its adoption was interrupted": func(c *catalog.State) { c.Pools["tank"].Adopting = true },
		"the disk was removed":         func(c *catalog.State) { clear(c.LUNs) },
	} {
		onServer(t, 1, 1, 1, func(s *server) {
			r := s.pool.log.latest()
			s.shutDown()
			change(r.Catalog)
			s.storeText(0, encoded(s.t, r))
			require.ErrorIs(s.t, s.tryBoot(0, 0), ErrNoCatalog, name)
		})
	}
}

// It must not count as one of the disks that have the catalog.
func TestADiskWhoseAdditionWasInterruptedIsLeftOut(t *testing.T) {
	onServer(t, 2, 2, 1, func(s *server) {
		r := s.pool.log.latest()
		s.shutDown()
		r.Catalog.LUNs[s.disks[1].header().LUN].Adder = catalog.LocalNode
		s.storeText(0, encoded(s.t, r))
		s.requireUntouched(1, func() { s.boot(0, 1) })
	})
}

func TestDisksOfAnotherPoolAreLeftAlone(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		t := s.t
		s.shutDown()
		s.pool = New(s.env(), "tank")
		require.NoError(t, s.pool.Manager.CreatePool(t.Context(), "tank", 1))
		s.add("nvme1")
		s.shutDown()
		s.requireUntouched(1, func() {
			s.boot(0, 1)
			require.Equal(t, s.id, s.pool.ID())
			require.ErrorContains(t, s.adopt("tank", true, 0, 1), "different pools")
		})

		a, b := *s.disks[0].header(), *s.disks[1].header()
		b.Pool = a.Pool
		_, err := Adopt(s.env(), "tank", []slab.Header{a, b}, true)
		require.ErrorContains(t, err, "adopted apart")
		for _, d := range s.disks {
			clear(d.data[catalogOffset:mib])
		}
		_, err = Adopt(s.env(), "tank", []slab.Header{a, b}, true)
		require.ErrorIs(t, err, ErrNoCatalog)
		b.Pool++
		_, err = Adopt(s.env(), "tank", []slab.Header{a, b}, true)
		require.ErrorContains(t, err, "belong to different pools")
	})
}

func TestWasLocal(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		s.shutDown()
		for i, want := range []bool{true, false} {
			require.Equal(s.t, want, WasLocal(func() (block.Disk, error) { return s.open(s.disks[i], "") }))
		}
		require.False(s.t, WasLocal(func() (block.Disk, error) { return nil, block.ErrGone }))
	})
}

// The disks were used in another machine meanwhile.
func TestWithAllItsDisksAPoolIsNotOutdated(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) { require.NoError(s.t, s.tryBoot(12345, 0, 1)) })
}

func TestAPoolDoesNotOpenOnDisksThatTakeNoWrite(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		s.shutDown()
		s.disks[0].failWrites()
		require.ErrorIs(s.t, s.tryBoot(0, 0), clusterpool.ErrUnavailable)
	})
}

func TestAdoptionNamesWhatItLacksAndIgnoresOnlyRivals(t *testing.T) {
	onServer(t, 3, 3, 1, func(s *server) {
		s.shutDown()
		s.plug(0, 1)
		require.ErrorContains(s.t, s.adopt("tank", false, 0), "it also has nvme1 and a missing disk that was serial-2,")
		clear(s.disks[1].data[catalogOffset:mib])
		require.NoError(s.t, s.adopt("tank", true, 0))
		require.Empty(s.t, s.pool.log.latest().Ignored)
	})
}

func TestACloneOfADiskIsNotOpened(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		s.shutDown()
		copy(s.disks[1].data, s.disks[0].data)
		found := takeSurvey(new(s.env()), s.id)
		found.close()
		require.NoError(s.t, found.failures)
		require.Len(s.t, found.disks, 1)
	})
}
