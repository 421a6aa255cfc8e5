package memtarget

import (
	"net"
	"slices"
	"sync"
	"time"

	"ringo/storage/iscsi/pdu"
)

// Fault is a fault to inject at a PDU.
type Fault int

const (
	None    Fault = iota
	Cut           // the connection ends in its place
	Stall         // nothing is read or sent on this connection any more
	Corrupt       // a bit is flipped after the digest was computed
	Lose          // the PDU is dropped
	Late          // as Stall, but the command is carried out by ExecuteLate
)

// Target has one LUN, 1. Exported fields are set before Listen.
type Target struct {
	Name                     string
	User, Secret             string // of initiators; "": no authentication
	TargetUser, TargetSecret string // its own
	WithoutDigests           bool
	Groups                   bool   // each portal is a group of its own
	Window                   uint32 // commands that it takes at once; 0: 32
	Unit                     *Unit
	// Controllers makes each portal a controller that does not know the sessions of the
	// others. All give portal group tag 1, as SCST does; only their target ports differ.
	Controllers bool
	// LUN is the first two bytes of the only address at which the unit is listed and
	// answers. With 0 it is listed as LUN 1 and answers at any address.
	LUN uint16
	// WithoutImmediateData negotiates ImmediateData=No and FirstBurstLength=Irrelevant.
	WithoutImmediateData bool
	// WithoutAPTPL refuses registrations that ask to persist, as tgt does.
	WithoutAPTPL bool
	// WithoutPreemptAbort refuses PREEMPT AND ABORT, as tgt does.
	WithoutPreemptAbort bool
	// ByInitiator enforces reservations as LIO does: by initiator and portal group, not by session.
	ByInitiator bool
	// WithoutReservations refuses PERSISTENT RESERVE IN and OUT as unknown commands.
	WithoutReservations bool
	// IgnoresReservations keeps and reports reservations, and lets anybody write all the same.
	IgnoresReservations bool
	// ResetResponse refuses LOGICAL UNIT RESET with this response, unless it is 0.
	ResetResponse byte
	// AttentionAtLogin gives each new session the unit attention POWER ON OR RESET, as tgt does.
	AttentionAtLogin bool
	// BlindCompare has a fault of LIO in Linux 6.1: a COMPARE AND WRITE that is refused for a
	// unit attention or an ALUA state still writes if it expects zeroes.
	BlindCompare bool
	// SendTargets is the answer to a SendTargets request. If it is empty, the target answers with its own name.
	SendTargets string
	// Initiator is the only initiator name that may log in; "": any.
	Initiator string
	// Latency is how long a READ or WRITE stays in the task set before it is carried out.
	Latency time.Duration
	// FlushTime is how long a SYNCHRONIZE CACHE stays there, and what FUA adds to a WRITE.
	FlushTime time.Duration
	// Depth is how many commands of a session the task set holds; more get TASK SET FULL.
	// 0: no limit.
	Depth int
	// AbortLimit is the time after which an abort or a reset fails that waits for StallWrite; 0: never.
	AbortLimit time.Duration
	// Misbehave is asked about each PDU that comes or goes; it may be nil.
	Misbehave func(h *pdu.Header) Fault

	// MisbehaveAt works like Misbehave, and also gets the portal's number. It may be nil.
	MisbehaveAt func(portal int, h *pdu.Header) Fault
	// Override may give a command another status; it may be nil, and so may its result.
	Override func(portal int, cdb []byte) *Status

	// AlterData may change the data that a command returns; it may be nil.
	AlterData func(cdb, out []byte) []byte

	mu        sync.Mutex
	listeners []net.Listener
	conns     map[*conn]bool
	nexuses   map[string]int // that have logged in, and by which portal last
	ended     sync.WaitGroup
	closed    bool
	late      []late
	logins    int
	resets    int
	states    []byte // of the portals' groups, if the target has such
	backend
}

// Status is how a command ends.
type Status struct {
	Status   byte
	Key      byte   // sense key, with CHECK CONDITION
	Code     uint16 // additional sense code and qualifier
	Deferred bool   // the sense data is about an earlier command
	Done     bool   // the command is carried out all the same
}

// late is a command that the target has received and not carried out.
type late struct {
	c *conn
	w *command
}

// ExecuteLate carries out the late commands, and returns their number. Commands of sessions that
// the target has ended are not among them.
func (t *Target) ExecuteLate() int {
	t.mu.Lock()
	all := t.late
	t.late = nil
	t.mu.Unlock()
	for _, l := range all {
		l.c.execute(l.w)
	}
	return len(all)
}

// forget drops the late commands of the selected connections.
func (t *Target) forget(whose func(*conn) bool) {
	t.late = slices.DeleteFunc(t.late, func(l late) bool { return whose(l.c) })
}

// SetState gives the group of a portal an asymmetric access state. A change raises a unit
// attention at that portal only. The first call turns ALUA on, which all portals report.
func (t *Target) SetState(portal int, state byte) {
	t.mu.Lock()
	first := len(t.states) == 0
	for len(t.states) <= portal {
		t.states = append(t.states, 0)
	}
	changed := t.states[portal] != state
	t.states[portal] = state
	t.mu.Unlock()
	t.attentionAt(0x2a06, func(at int) bool { return first || changed && at == portal })
}

// state returns the ALUA state of a portal's group. ok is false if the target has none.
func (t *Target) state(portal int) (state byte, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if portal < len(t.states) {
		state = t.states[portal]
	}
	return state, len(t.states) > 0
}

// Listen opens another portal on loopback and gives its address.
func (t *Target) Listen() (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	t.Serve(ln)
	return ln.Addr().String(), nil
}

// Serve makes a portal of a listener, which the target closes.
func (t *Target) Serve(ln net.Listener) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.conns == nil {
		t.conns, t.nexuses = map[*conn]bool{}, map[string]int{}
	}
	t.listeners = append(t.listeners, nil)
	t.accept(len(t.listeners)-1, ln)
}

// Reopen gives a portal that was shut a new listener.
func (t *Target) Reopen(portal int, ln net.Listener) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.accept(portal, ln)
}

// accept serves a portal's connections. The target is locked.
func (t *Target) accept(number int, ln net.Listener) {
	t.listeners[number] = ln
	t.ended.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			t.admit(c, number)
		}
	})
}

func (t *Target) admit(c net.Conn, portal int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		_ = c.Close()
		return
	}
	n := &conn{Conn: c, t: t, portal: portal, over: make(chan struct{}), turn: make(chan struct{}, 1), writes: map[uint32]*command{}}
	n.in = pdu.Reader{From: c, Max: maxSegment}
	t.conns[n] = true
	t.ended.Go(func() {
		n.serve()
		t.mu.Lock()
		delete(t.conns, n)
		t.mu.Unlock()
		close(n.over)
	})
}

// Shut closes a portal and its connections.
func (t *Target) Shut(portal int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.listeners[portal].Close()
	t.drop(func(c *conn) bool { return c.portal == portal })
}

// Drop ends all connections. New ones are welcome.
func (t *Target) Drop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(func(*conn) bool { return true })
}

// Restart is a loss of power: all sessions end with their commands, and reservations are
// lost unless the last registration asked to keep them (APTPL).
func (t *Target) Restart() { t.restart(true) }

// RestartWithoutMetadata is a Restart that loses reservations even with APTPL.
func (t *Target) RestartWithoutMetadata() { t.restart(false) }

func (t *Target) restart(withMetadata bool) {
	t.Unit.mu.Lock()
	defer t.Unit.mu.Unlock()
	t.Unit.reserved.aptpl = t.Unit.reserved.aptpl && withMetadata
	t.Unit.reserved.powerCycle()
	t.Unit.cache.lose(t.Unit.data)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.late = nil
	t.drop(func(*conn) bool { return true })
}

// Reset is a LOGICAL UNIT RESET. The commands of all sessions end without a status
// (TAS=0), and each session gets a unit attention.
func (t *Target) Reset() {
	t.mu.Lock()
	t.late = nil
	t.resets++
	t.mu.Unlock()
	t.Attention(0x2903)
}

// Resets is how often the unit was reset.
func (t *Target) Resets() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.resets
}

// Logins is how many have succeeded.
func (t *Target) Logins() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.logins
}

func (t *Target) drop(which func(*conn) bool) {
	for c := range t.conns {
		if which(c) {
			_ = c.Close()
		}
	}
}

// Sessions is how many connections there are.
func (t *Target) Sessions() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.conns)
}

// Close ends all.
func (t *Target) Close() {
	t.mu.Lock()
	t.closed = true
	for _, ln := range t.listeners {
		_ = ln.Close()
	}
	t.drop(func(*conn) bool { return true })
	t.mu.Unlock()
	t.ended.Wait()
}

// reinstate ends an older session of the same name, so that nothing of it comes late.
func (t *Target) reinstate(by *conn) {
	t.mu.Lock()
	var old []*conn
	t.forget(func(c *conn) bool { return c.joined == by.nexus })
	for c := range t.conns {
		if c.joined == by.nexus {
			_ = c.Close()
			old = append(old, c)
		}
	}
	by.joined, t.nexuses[by.nexus] = by.nexus, by.portal
	t.logins++
	t.mu.Unlock()
	for _, c := range old {
		<-c.over
	}
}
