package memtarget

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"time"
)

// ANA states.
const (
	Optimized    = 1
	NonOptimized = 2
	Inaccessible = 3
)

// Target is a subsystem whose namespace has the ID 1. Set its fields before Serve.
type Target struct {
	// ExtraRecords makes the discovery log announce this many more entries than it has.
	ExtraRecords uint64

	Name   string
	Hosts  []string // the NQNs that it admits; nil: all
	Size   int      // of the namespace, in bytes
	NGUID  [16]byte
	Sector int // 512 if 0

	MDTS        byte          // commands take 4 KiB << MDTS; 0: any length
	Capsule     int           // in-capsule data of I/O commands
	Entries     int           // of a queue; 32 if 0
	Queues      int           // the I/O queues that a controller grants; 1 if 0
	Align       int           // of the host's data; 4 if 0
	Granularity time.Duration // of the keep-alive timer; 1 s if 0

	MinKeepAlive   time.Duration // shorter timeouts are raised to it, as by SPDK's min_kato
	ReadyAfter     time.Duration // from enabling a controller until it is ready; CAP.TO says 10 s
	MaxRegistrants int           // 0: any number; SPDK takes 16

	NoDigests, NoReservations bool
	NoSuccessFlag             bool // reads end with a response capsule
	// ShortReports ends the data of a reservation report after its last registrant. Linux and SPDK pad it.
	ShortReports bool
	// AbortLimit is the time after which Preempt and Abort fails with Command Interrupted, as in SPDK. With 0
	// it waits for ever, as in Linux.
	AbortLimit time.Duration
	// HolderCannotPreempt has the holder's Preempt succeed without effect, as in Linux.
	HolderCannotPreempt bool
	// Tamper may change or replace each PDU that the target sends after ICResp. Digests are added later.
	Tamper func(header, data []byte) (newHeader, newData []byte)
	// Inject may give an I/O command a status instead of executing it.
	Inject func(opcode byte) (status uint16)

	work sync.WaitGroup

	mu          sync.Mutex // protects the fields below, the controllers and the connections' commands
	data        []byte
	ports       []*port
	conns       []*conn
	controllers []*controller // by identifier
	violations  []error
	reservation
	backend
}

type port struct {
	listener net.Listener
	state    byte
	down     bool
	commands [256]int // executed, by opcode
	fua      int
}

// Serve adds a port, in the optimized state. Ports count from 0.
func (t *Target) Serve(l net.Listener) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ports == nil {
		t.data = make([]byte, t.Size)
		t.Entries, t.Queues = cmp.Or(t.Entries, 32), cmp.Or(t.Queues, 1)
		t.Sector, t.Align, t.Granularity = cmp.Or(t.Sector, 512), cmp.Or(t.Align, 4), cmp.Or(t.Granularity, time.Second)
	}
	p := &port{listener: l, state: Optimized}
	t.ports = append(t.ports, p)
	t.work.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			t.accept(p, c)
		}
	})
}

// Close ends all connections and listeners.
func (t *Target) Close() {
	for i, p := range t.ports {
		_ = p.listener.Close()
		t.SetPort(i, false)
	}
	t.work.Wait()
}

// SetPort opens a port, or closes it with its connections.
func (t *Target) SetPort(port int, up bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ports[port].down = !up
	if !up {
		t.drop(func(c *conn) bool { return c.port == t.ports[port] })
	}
}

// drop closes connections. t is locked.
func (t *Target) drop(match func(*conn) bool) {
	t.conns = slices.DeleteFunc(t.conns, func(c *conn) bool {
		if !match(c) {
			return false
		}
		c.closed = true
		c.more.Signal()
		_ = c.Conn.Close()
		return true
	})
}

// Restart ends all connections, and forgets the reservation and the keys.
func (t *Target) Restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(func(*conn) bool { return true })
	t.reservation, t.backend = reservation{}, backend{}
}

// SetState changes a port's ANA state.
func (t *Target) SetState(port int, state byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ports[port].state = state
	for _, c := range t.controllers {
		if c.admin.port == t.ports[port] && c.notices&(1<<11) != 0 {
			c.notify(eventANA)
		}
	}
}

// Resize changes the namespace's size.
func (t *Target) Resize(size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	data := make([]byte, size)
	copy(data, t.data)
	t.data = data
	for _, c := range t.controllers {
		if c.notices&(1<<8) != 0 {
			c.notify(eventNamespace)
		}
	}
}

// Commands returns how many I/O commands with an opcode a port has executed, and how many of all
// opcodes had FUA.
func (t *Target) Commands(port int, opcode byte) (n, fua int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ports[port].commands[opcode], t.ports[port].fua
}

// Violations lists how hosts have broken the protocol.
func (t *Target) Violations() []error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.violations)
}
