package posted

import (
	"testing"

	"pgregory.net/rapid"
)

// The model: a virtual processor that moves between two CPUs, and senders, each
// of which can be held up between any two of its steps.

const testVector = 0xF2

// place is where the virtual processor is.
type place int

const (
	halted place = iota
	waiting
	inHost  // its owner is about to enter it, interrupts disabled
	inGuest // it runs
)

// step is how far a sender has come.
type step int

const (
	stepRequest step = iota
	stepNotify
	stepSend
	stepWake
	stepDone
)

type sender struct {
	vector uint8
	step   step
	target Target
}

type model struct {
	d       Descriptor
	at      place
	cpu     int
	pending [2]bool // the notification vector waits in the CPU's local APIC
	kick    [2]bool // another interrupt does
	woken   bool    // as nucleus.Guest's flag: no halt without another look
	look    bool    // the owner knows that there may be requests
	senders []*sender
	asked   [256]int
	given   [256]int
}

// take is how requests come to the virtual APIC, on both ways.
func (m *model) take() {
	for i := range uint32(8) {
		for bits, v := m.d.Take(i), 32*i; bits != 0; bits, v = bits>>1, v+1 {
			m.given[v] += int(bits & 1)
		}
	}
}

// settle is what the owner does before an entry.
func (m *model) settle() {
	m.woken = false
	if m.look {
		m.look = false
		m.take()
	}
}

// process is the processor's posted-interrupt processing (SDM volume 3C).
func (m *model) process() {
	m.pending[m.cpu] = false
	m.d.control.And(^uint64(on))
	m.take()
}

// window is the host taking its interrupts.
func (m *model) window(cpu int) {
	m.pending[cpu], m.kick[cpu] = false, false
}

// advance makes a sender do its next step.
func (m *model) advance(s *sender) {
	switch s.step {
	case stepRequest:
		m.asked[s.vector]++
		m.d.Request(s.vector)
		s.step = stepNotify
	case stepNotify:
		var n Notice
		s.target, n = m.d.Notify()
		s.step = map[Notice]step{NoticeNone: stepDone, NoticeSend: stepSend, NoticeWake: stepWake}[n]
	case stepSend:
		m.pending[s.target.APICID(true)] = true
		s.step = stepDone
	case stepWake: // marks, then wakes as nucleus.Guest.Wake does
		m.look, m.woken = true, true
		switch m.at {
		case halted:
			m.at = waiting
		case inHost, inGuest:
			m.kick[m.cpu] = true
		}
		s.step = stepDone
	}
}

func (m *model) start(cpu int) {
	m.at, m.cpu = inHost, cpu
	m.d.Admit(TargetOf(testVector, uint32(cpu), true))
}

// leave ends a turn; a virtual processor with something to look at does not
// halt.
func (m *model) leave(to place) {
	m.settle()
	if m.d.Suppress() {
		m.look, m.woken = true, true
	}
	m.at = to
	if m.woken {
		m.at = waiting
	}
}

// act lets the machine do one thing of those that can happen.
func (m *model) act(what int) {
	switch {
	case m.at == waiting && what < 2:
		m.start(what)
	case m.at == inHost && what == 0:
		m.settle()
		m.at = inGuest
	case m.at == inHost && what == 1:
		m.leave(halted)
	case m.at == inHost && what == 2:
		m.leave(waiting)
	case m.at == inGuest && (m.kick[m.cpu] || what == 3): // an interrupt of the host
		m.at = inHost
		m.window(m.cpu)
		m.look = m.d.Clear() || m.look
	case m.at == inGuest && what == 1:
		m.at = inHost // an exit of its own
	case m.at == inGuest && m.pending[m.cpu]:
		m.process()
	}
	if cpu := what % 2; m.at < inHost || cpu != m.cpu {
		m.window(cpu) // a CPU without it takes what comes
	}
}

// TestNothingIsLost: when the senders have come to their ends, and the machine
// to where it stays unless something else happens, each request was given at
// least once after it was made. Neither a guest that never exits nor one that
// halts leaves one behind.
func TestNothingIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{at: waiting}
		m.d.Suppress()
		for _, v := range rapid.SliceOfN(rapid.Byte(), 1, 5).Draw(t, "vectors") {
			m.senders = append(m.senders, &sender{vector: v})
		}
		for _, who := range rapid.SliceOfN(rapid.IntRange(0, 7+len(m.senders)), 0, 80).Draw(t, "schedule") {
			if who < 8 {
				m.act(who % 4)
			} else {
				m.advance(m.senders[who-8])
			}
		}
		for _, s := range m.senders {
			for s.step != stepDone {
				m.advance(s)
			}
		}
		m.stay()
		for v := range m.asked {
			if m.asked[v] != 0 && m.given[v] == 0 || m.given[v] > m.asked[v] {
				t.Fatalf("vector %#x: requested %d times, given %d times, vCPU %d", v, m.asked[v], m.given[v], m.at)
			}
		}
	})
}

// stay lets the machine do what it cannot put off: no exits but for interrupts.
func (m *model) stay() {
	for range 10 {
		switch {
		case m.at == waiting:
			m.start(m.cpu ^ 1)
		case m.at == inHost:
			m.settle()
			m.at = inGuest
		case m.at == inGuest && (m.kick[m.cpu] || m.pending[m.cpu]):
			m.act(0)
		}
	}
}
