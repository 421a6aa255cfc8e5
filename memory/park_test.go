package memory_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

type parker struct{ parked atomic.Bool }

func (p *parker) Park()   { p.parked.Store(true) }
func (p *parker) Unpark() { p.parked.Store(false) }

// parkTwo parks a vCPU on each of two pages that are being read from swap.
func (p *pager) parkTwo(t *testing.T) (vcpus [2]*parker) {
	pages := []memory.GPA{0, 2 * mib}
	for _, g := range pages {
		p.put(t, g, 1)
	}
	p.evictAll(memory.SwapResident)
	p.Swap.Hold(true)
	for i, g := range pages {
		vcpus[i] = &parker{}
		require.False(t, p.Park(g, vcpus[i]), "nothing would unpark it")
		require.Equal(t, memory.ErrPaging, p.Fault(g+8, memory.Read|memory.Write))
		require.True(t, p.Park(g+8, vcpus[i]) && vcpus[i].parked.Load())
	}
	return vcpus
}

func TestWhatUnparksAVCPU(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *pager, *parker){
		"its page":    func(_ *testing.T, p *pager, _ *parker) { p.Swap.Complete(0, nil) },
		"an error":    func(_ *testing.T, p *pager, _ *parker) { p.Swap.Complete(0, errors.New("medium error")) },
		"a discard":   func(t *testing.T, p *pager, _ *parker) { require.NoError(t, p.Discard(0, pageSize)) },
		"its own end": func(_ *testing.T, p *pager, v *parker) { p.Unpark(v) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newSmallPager(t)
				defer p.end(t)
				vcpus := p.parkTwo(t)
				end(t, p, vcpus[0])
				require.False(t, vcpus[0].parked.Load())
				require.True(t, vcpus[1].parked.Load())
				time.Sleep(251 * time.Millisecond)
				require.False(t, vcpus[1].parked.Load(), "it must take its interrupts")
				require.Equal(t, 250*time.Millisecond, p.Usage().Stalled)
			})
		})
	}
}

func TestALoadMapsItsPageAndLogsTheWrite(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	vcpus := p.parkTwo(t)
	log, err := p.NewDirtyLog("move")
	require.NoError(t, err)
	require.NoError(t, log.Start())
	p.Swap.Complete(0, nil)
	require.False(t, p.Park(0, vcpus[0]), "the page has come")
	_, ok := p.cpu.access(0, true)
	require.True(t, ok)
	var dirty []memory.GPA
	require.NoError(t, log.Harvest(func(g memory.GPA) { dirty = append(dirty, g) }))
	require.Equal(t, []memory.GPA{0}, dirty)
	require.NoError(t, log.Stop())
}
