package posted

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// machine is a CPU as goroutines see it: the owner's goroutine is the CPU, and
// its local APIC has two interrupts.
type machine struct {
	d            Descriptor
	notification atomic.Bool
	kick         atomic.Bool
	look         atomic.Bool
	given        [256]atomic.Uint32
}

func (m *machine) send(vector uint8) {
	m.d.Request(vector)
	switch _, n := m.d.Notify(); n {
	case NoticeSend:
		m.notification.Store(true)
	case NoticeWake:
		m.look.Store(true)
		m.kick.Store(true)
	}
}

func (m *machine) take() {
	for i := range uint32(8) {
		for bits, v := m.d.Take(i), 32*i; bits != 0; bits, v = bits>>1, v+1 {
			m.given[v].Add(bits & 1)
		}
	}
}

// turn is one turn of the virtual processor: some stays in the guest, of which
// each ends by a kick or by itself, but not before a notification that is there.
func (m *machine) turn(stays int) {
	m.d.Admit(TargetOf(testVector, 0, true))
	for i := range stays {
		if m.look.Swap(false) {
			m.take()
		}
		for n := 0; !m.kick.Load() && n < 20*i; n++ { // in the guest
			if m.notification.Swap(false) {
				m.d.control.And(^uint64(on))
				m.take()
			}
			runtime.Gosched()
		}
		runtime.Gosched()                   // an exit: what comes now waits
		if m.kick.Swap(false) || i%2 == 0 { // the host takes interrupts
			m.notification.Store(false)
			if m.d.Clear() {
				m.look.Store(true)
			}
		}
	}
	if m.d.Suppress() {
		m.look.Store(true)
	}
}

// TestSenders: each sender waits until its interrupt was given before it sends
// the next; none waits for ever, and none is given twice.
func TestSenders(t *testing.T) {
	const senders, rounds = 6, 4000
	m := &machine{}
	m.d.Suppress()
	var ends sync.WaitGroup
	var late atomic.Bool
	for s := range uint32(senders) {
		ends.Go(func() {
			vector := uint8(20 + 37*s)
			for n := uint32(1); n <= rounds && !late.Load(); n++ {
				m.send(vector)
				for m.given[vector].Load() < n && !late.Load() {
					runtime.Gosched()
				}
			}
		})
	}
	done := make(chan struct{})
	go func() {
		ends.Wait()
		close(done)
	}()
	end := time.Now().Add(2 * time.Minute)
	for turns := 0; ; turns++ {
		m.turn(turns % 7)
		select {
		case <-done:
			for s := range senders {
				require.EqualValues(t, rounds, m.given[20+37*s].Load())
			}
			return
		default:
		}
		if !time.Now().Before(end) {
			late.Store(true)
			<-done
			t.Fatal("an interrupt was lost, or the machine is very slow")
		}
	}
}
