package group

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
)

// table is a stage-2 table of which the group needs the generation and the
// flush only.
type table struct {
	memory.Stage2
	generation atomic.Uint64
	flush      func()
}

func (t *table) Generation() uint64    { return t.generation.Load() }
func (t *table) OnFlush(f func())      { t.flush = f }
func (t *table) Walker() memory.Walker { return memory.Walker{} }

// cpu is a vCPU that acknowledges a generation when it is kicked, after it has
// been asked for a number of times.
type cpu struct {
	area   vcpu.Area
	inside bool
	ack    atomic.Uint64
	kicks  atomic.Int32
	asked  atomic.Int32
	slow   int32
	table  *table
}

func (c *cpu) Area() *vcpu.Area { return &c.area }
func (c *cpu) Kick()            { c.kicks.Add(1) }

func (c *cpu) Behind(g uint64) bool {
	if c.kicks.Load() > 0 && c.asked.Add(1) > c.slow {
		c.ack.Store(c.table.Generation())
	}
	return c.inside && c.ack.Load() < g
}

// open makes a group of vCPUs.
func open(t *testing.T, members ...*cpu) (*Group[*cpu], *table) {
	t.Helper()
	g, s2 := new(Group[*cpu]), new(table)
	s2.generation.Store(1)
	g.Open(s2, new(vcpu.VMArea), 1e9)
	for i, c := range members {
		c.table, c.area.ID = s2, uint32(i)
		require.NoError(t, g.Vacant(c.area.ID))
		g.Add(c)
	}
	return g, s2
}

func TestMembers(t *testing.T) {
	a, b := new(cpu), new(cpu)
	g, s2 := open(t, a, b)
	require.EqualValues(t, 2, g.Area().NumVCPUs)
	require.EqualValues(t, 1e9, g.Area().TSCPerSec)
	require.EqualValues(t, 1, g.Area().Stage2Generation.Load())
	require.Same(t, &b.area, g.Area().Vcpu(1))
	require.Same(t, s2, g.Stage2())
	require.ErrorContains(t, g.Vacant(1), "exists already")
	require.ErrorContains(t, g.Vacant(vcpu.MaxVCPUs), "at most 256")
	require.NoError(t, g.Vacant(vcpu.MaxVCPUs-1))

	g.Remove(a)
	require.Nil(t, g.Area().Vcpu(0))
	var left []*cpu
	g.Each(func(c *cpu) { left = append(left, c) })
	require.Equal(t, []*cpu{b}, left)
	require.ErrorIs(t, g.Close(), ErrInUse)
	g.Remove(b)
	require.NoError(t, g.Close())
	require.Nil(t, s2.flush)
	require.Nil(t, g.Area())
	require.ErrorIs(t, g.Close(), vcpu.ErrClosed)
}

// TestFlush: who is inside with older translations is kicked and waited for,
// however long it takes; nobody else is disturbed.
func TestFlush(t *testing.T) {
	outside := new(cpu)
	current := &cpu{inside: true}
	quick := &cpu{inside: true}
	slow := &cpu{inside: true, slow: 2 * flushSpins}
	current.ack.Store(9)
	_, s2 := open(t, outside, current, quick, slow)
	s2.generation.Store(7)
	s2.flush()
	require.Zero(t, outside.kicks.Load())
	require.Zero(t, current.kicks.Load())
	require.EqualValues(t, 1, quick.kicks.Load())
	require.EqualValues(t, 1, slow.kicks.Load())
	require.EqualValues(t, 7, slow.ack.Load())
	require.Greater(t, slow.asked.Load(), int32(2*flushSpins))
}

// TestClockChanged: every vCPU of every VM is asked to look, until its group is closed.
func TestClockChanged(t *testing.T) {
	a, b, gone := new(cpu), new(cpu), new(cpu)
	open(t, a)
	open(t, b)
	g, _ := open(t, gone)
	g.Remove(gone)
	require.NoError(t, g.Close())
	ClockChanged()
	for _, c := range []*cpu{a, b} {
		require.NotZero(t, c.area.Request.Load())
		require.EqualValues(t, 1, c.kicks.Load())
	}
	require.Zero(t, gone.kicks.Load())
}

// TestGenerationOnlyRises: flushes of several goroutines may end in any order.
func TestGenerationOnlyRises(t *testing.T) {
	g, s2 := open(t)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				s2.generation.Add(1)
				s2.flush()
			}
		})
	}
	all.Wait()
	require.EqualValues(t, 801, g.Area().Stage2Generation.Load())
	raiseTo(&g.Area().Stage2Generation, 5)
	require.EqualValues(t, 801, g.Area().Stage2Generation.Load())
}
