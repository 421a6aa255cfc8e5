package iommu

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/dma"
	"ringo/nucleus"
)

// leftOn has whoever ran before leave the unit on, with tables by which nobody reaches
// anything, a queue that has stopped with an error, and protected memory.
func leftOn(t *testing.T) *stand {
	s := newStand(t, modelCap|1<<5, modelExtended)
	b, err := s.m.Mem.Alloc(pageBytes, 0)
	require.NoError(t, err)
	s.root = b.Addr
	s.set(regStatus, cmdTranslate|cmdQueue|cmdRemap|s.get(regStatus))
	s.regs[regFaults] = 1 << 4
	s.regs[regProtected+3] = 1 << 7
	return s
}

// TestLeftOn: the unit goes on to stop devices until it has its new tables, and what went
// wrong before does not count.
func TestLeftOn(t *testing.T) {
	s := leftOn(t)
	reaches := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		_, e := s.translate(s.devices[0].Requester(), 0x5000)
		return s.get32(regStatus)&cmdTranslate == 0 || e&3 != 0
	}
	s.during = func() { require.False(t, reaches()) }
	s.start()
	s.during = nil
	m, err := s.devices[0].DMA().Alloc(1, 0)
	require.NoError(t, err)
	require.NotNil(t, s.access(s.devices[0].Requester(), m.Addr, 1, true))
	require.Zero(t, s.get32(regProtected))
}

// TestLeftOnAtWork: what is still in the queue is done before it ends.
func TestLeftOnAtWork(t *testing.T) {
	s := leftOn(t)
	s.regs[regFaults] = 0
	s.set(regQueueTail, 16)
	s.slow = true
	s.start()
}

// TestLeave: without the IOMMU devices reach all of memory, whoever ran before.
func TestLeave(t *testing.T) {
	for name, leave := range map[string]func(*stand){
		"not wanted": func(s *stand) { require.NoError(t, s.found.Leave()) },
		"fails late": func(s *stand) {
			s.config.RoutePins = func(nucleus.PinRouter) error { return errors.New("no") }
			require.ErrorContains(t, s.tryStart(), "not used: no")
		},
		"fails early": func(s *stand) {
			s.found.units[0].domains = 1 << 16
			require.ErrorContains(t, s.tryStart(), "domains at most")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := leftOn(t)
			leave(s)
			require.Zero(t, s.get32(regStatus)&(cmdTranslate|cmdRemap|cmdQueue))
			require.Zero(t, s.get32(regProtected))
		})
	}
	s, u := newAMDStand(t)
	u.set(amdControl, amdOn|amdRun)
	require.NoError(t, s.found.Leave())
	require.Zero(t, u.get(amdControl))
}

// TestAMDLeftOn: nothing is left of what the unit remembers, also for devices that nobody
// has found.
func TestAMDLeftOn(t *testing.T) {
	s, u := newAMDStand(t)
	b, err := s.m.Mem.Alloc(pageBytes, 0)
	require.NoError(t, err)
	const stranger = 0x7f08
	u.devices[stranger] = [4]uint64{amdRights | amdValid}
	u.entries[stranger] = map[uint32]uint32{5: entryPresent}
	u.tables = map[uint16]bool{}
	for domain := range uint16(10) {
		u.tables[domain] = true
	}
	u.set(amdControl, amdOn|amdRun|amdLog)
	u.set(amdStatus, amdRuns|amdLogRuns)
	u.set(amdExcluded, 1)
	u.set(amdExcluded+8, 1<<40)
	s.start()
	for _, requester := range []uint16{stranger, s.devices[0].Requester(), s.devices[3].Requester()} {
		require.Nil(t, s.access(requester, b.Addr, 1, true), "%#x", requester)
	}
	require.Empty(t, u.entries)
}

// TestAlias: where the firmware says that a device sends by another number, that has the
// same memory.
func TestAlias(t *testing.T) {
	s, _ := newAMDStand(t)
	unit := &s.found.Table.Units[0]
	unit.Scopes = append(unit.Scopes, unit.Scopes[0])
	own := &unit.Scopes[len(unit.Scopes)-1]
	own.From, own.To, own.Alias = s.devices[0].Requester(), s.devices[0].Requester(), 0x7f08
	s.found.units[0].Unit = *unit
	s.start()
	m, err := s.devices[0].DMA().Alloc(1, 0)
	require.NoError(t, err)
	for _, requester := range []uint16{0x7f08, s.devices[0].Requester()} {
		require.NotNil(t, s.access(requester, m.Addr, 1, true))
	}
	require.Nil(t, s.access(s.devices[1].Requester(), m.Addr, 1, true))
}

// TestUnitFails: one that stops at work is told of once, and not asked again: each time
// takes a second.
func TestUnitFails(t *testing.T) {
	for name, extended := range map[string]uint64{"queue": modelExtended, "registers": modelExtended &^ 2} {
		t.Run(name, func(t *testing.T) {
			s := newStand(t, modelCap, extended).start()
			var all [3]dma.Block
			for i := range all {
				var err error
				all[i], err = s.devices[0].DMA().Alloc(1, 0)
				require.NoError(t, err)
			}
			s.mu.Lock()
			s.mute = true
			s.mu.Unlock()
			s.devices[0].DMA().Free(all[0])
			require.Contains(t, <-s.log, "the IOMMU at 0x1000000000 fails, so devices may reach memory that was taken from them")
			asked := s.asked
			s.devices[0].DMA().Free(all[1])
			s.devices[0].DMA().Free(all[2])
			require.Less(t, s.asked-asked, 10)
			require.Empty(t, s.log)
		})
	}
}

// TestAwait: a CPU that stands still does not make a unit late that was not.
func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := 0
		require.NoError(t, await(func() (bool, error) {
			looks++
			time.Sleep(2 * unitTime)
			return looks == 2, nil
		}))
		require.ErrorIs(t, await(func() (bool, error) {
			time.Sleep(unitTime / 10)
			return false, nil
		}), errSilent)
	})
}

// short is memory that is used up after some blocks.
type short struct {
	dma.Memory
	left int
	last func()
}

func (m *short) Alloc(n int, limit uint64) (dma.Block, error) {
	m.left--
	if m.left < 0 {
		m.last()
		return dma.Block{}, errors.New("no memory")
	}
	return m.Memory.Alloc(n, limit)
}

// TestNoTables: what a device could reach of memory that it was not given in the end, it
// does not reach any more.
func TestNoTables(t *testing.T) {
	each(t, func(t *testing.T, s *stand) {
		s.start()
		d := s.devices[0].DMA().(*Domain)
		space := slices.Clone(d.space)
		at, err := space.take(4<<20, 4<<20, 0)
		require.NoError(t, err)
		seen := false
		d.tables.mem = &short{d.tables.mem, d.tables.levels - 1, func() {
			seen = s.access(s.devices[0].Requester(), at, 1, true) != nil
		}}
		_, err = d.Alloc(4<<20, 0)
		require.ErrorContains(t, err, "no memory")
		require.True(t, seen)
		require.Nil(t, s.access(s.devices[0].Requester(), at, 1, true))
	})
}
