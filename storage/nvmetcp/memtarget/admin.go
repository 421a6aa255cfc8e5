package memtarget

import (
	"bytes"
	"math/bits"
	"slices"
	"time"
)

const opFabrics = 0x7f

// Status values, as status code type and status code.
const (
	invalidOpcode    = 0x001
	invalidField     = 0x002
	internalError    = 0x006
	invalidNamespace = 0x00b
	sequenceError    = 0x00c
	interrupted      = 0x021
	outOfRange       = 0x080
	conflict         = 0x083
	connectInvalid   = 0x182
	connectHost      = 0x184
	anaInaccessible  = 0x302
)

// Asynchronous events: log page, information and type.
const (
	eventNamespace   = 0x04_00_02
	eventANA         = 0x0c_03_02
	eventReservation = 0x80_00_06
)

const anaGroup = 2

type controller struct {
	admin   *conn
	host    [16]byte
	kato    time.Duration
	timer   *time.Timer
	enabled bool
	readyAt time.Time
	notices uint32 // enabled by the host

	request *command // an Asynchronous Event Request
	events  []uint64 // not reported yet
	masked  [256]bool
}

// end closes all connections of the controller. The target is locked.
func (c *controller) end() {
	c.timer.Stop()
	c.admin.target.drop(func(o *conn) bool { return o.controller == c })
}

// notify reports an event, unless the host has yet to read the log page of an earlier one.
func (c *controller) notify(event uint64) {
	if !c.masked[event>>16] {
		c.masked[event>>16], c.events = true, append(c.events, event)
		c.deliver()
	}
}

func (c *controller) deliver() {
	if c.request != nil && len(c.events) > 0 {
		c.request.complete(0, c.events[0])
		c.request, c.events = nil, c.events[1:]
	}
}

func (m *command) execute() {
	switch c := m.conn.controller; {
	case m.entry[0] == opFabrics && m.entry[4] == 1 && c == nil && len(m.data) == 1024:
		m.complete(m.connect())
	case c == nil:
		m.complete(sequenceError, 0)
	case m.conn != c.admin:
		m.executeIO()
	case m.entry[0] == opFabrics:
		m.complete(m.property(c))
	case !c.enabled:
		m.complete(sequenceError, 0)
	default:
		m.executeAdmin(c)
	}
}

func (m *command) connect() (status uint16, result uint64) {
	q, t := m.conn, m.conn.target
	name := func(at int) string { return string(bytes.TrimRight(m.data[at:at+256], "\x00")) }
	host, id, entries := [16]byte(m.data), int(le.Uint16(m.data[16:])), int(uint16(m.dword(11)))
	number := int(m.dword(10) >> 16)
	admin := number == 0
	switch {
	case name(256) != t.Name && name(256) != discoveryName || entries == 0 || entries >= t.Entries || admin && id != 0xffff:
		return connectInvalid, 0
	case t.Hosts != nil && !slices.Contains(t.Hosts, name(512)):
		return connectHost, 0
	case admin:
		c := &controller{admin: q, host: host}
		c.kato = (max(time.Duration(m.dword(12))*time.Millisecond, t.MinKeepAlive) + t.Granularity - 1) / t.Granularity * t.Granularity
		if name(256) == discoveryName && c.kato == 0 {
			c.kato = 2 * time.Minute
		}
		c.timer = time.AfterFunc(c.kato, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			c.end()
		})
		id, t.controllers = len(t.controllers), append(t.controllers, c)
	case id >= len(t.controllers) || t.controllers[id].host != host || !t.controllers[id].enabled || t.controllers[id].admin.closed:
		return connectInvalid, 0
	case number > t.Queues || slices.ContainsFunc(t.conns, func(o *conn) bool { return o.controller == t.controllers[id] && o.number == number }):
		return connectInvalid, 0
	}
	q.number = number
	q.controller, q.entries, q.noFlowControl = t.controllers[id], entries, m.entry[46]&4 != 0
	return 0, uint64(id)
}

func (m *command) property(c *controller) (status uint16, result uint64) {
	const set, get = 0, 4
	switch kind, wide, offset := m.entry[4], m.entry[40] == 1, m.dword(11); {
	case kind == get && wide && offset == 0:
		return 0, 1<<37 | 20<<24 | uint64(m.conn.target.Entries-1)
	case kind == set && !wide && offset == 0x14:
		c.enabled = m.dword(12) == 0x460001
		c.readyAt = time.Now().Add(m.conn.target.ReadyAfter)
		return 0, 0
	case kind == get && !wide && offset == 0x1c && c.enabled && !time.Now().Before(c.readyAt):
		return 0, 1
	case kind == get && !wide && offset == 0x1c:
		return 0, 0
	}
	return invalidField, 0
}

func (m *command) executeAdmin(c *controller) {
	switch m.entry[0] {
	case 0x02: // Get Log Page
		m.logPage(c)
	case 0x06:
		m.identify()
	case 0x09: // Set Features
		if m.entry[40] == 0x0b {
			c.notices = m.dword(11)
		}
		var result uint64
		if m.entry[40] == 0x07 { // like Linux, it grants all that it has
			result = uint64(m.conn.target.Queues-1) * 0x10001
		}
		m.complete(0, result)
	case 0x0a: // Get Features
		if m.entry[40] == 0x0f {
			m.complete(0, uint64(c.kato.Milliseconds()))
		} else {
			m.complete(invalidField, 0)
		}
	case 0x0c: // Asynchronous Event Request
		c.request = m
		c.deliver()
	case 0x18: // Keep Alive
		c.timer.Reset(c.kato)
		m.complete(0, 0)
	default:
		m.complete(invalidOpcode, 0)
	}
}

func (m *command) logPage(c *controller) {
	page := m.entry[40]
	if 4*(int(m.dword(10)>>16|m.dword(11)<<16)+1) != m.length {
		m.complete(invalidField, 0)
		return
	}
	c.masked[page] = c.masked[page] && m.entry[41]&0x80 != 0
	if page == 0x70 {
		m.reply(m.conn.target.discoveryLog())
		return
	} else if page != eventANA>>16 {
		m.reply(nil)
		return
	}
	// An empty group comes before the namespace's.
	b := [16 + 2*32 + 4]byte{8: 2, 16: 1, 32: Inaccessible, 48: anaGroup, 64: m.conn.port.state}
	if m.entry[41]&1 == 0 {
		b[52], b[80] = 1, 1
	}
	m.reply(b[:])
}

func (m *command) identify() {
	t, b := m.conn.target, make([]byte, 4096)
	switch structure := m.entry[40]; {
	case structure == 1:
		copy(b[4:], "1                   memtarget")
		b[76] = 1<<3 | 1<<1
		b[77] = t.MDTS
		b[348] = 2
		b[525] = 1
		le.PutUint32(b[92:], 1<<11|1<<8)
		le.PutUint16(b[320:], uint16(t.Granularity/(100*time.Millisecond)))
		b[520] = 1<<3 | 1<<2
		if !t.NoReservations {
			b[520] |= 1 << 5
		}
		le.PutUint32(b[1792:], uint32(64+t.Capsule)/16)
	case structure == 6:
		b[1] = zeroesLimit
		le.PutUint32(b[4:], discardLimit)
	case structure == 2: // the active namespaces above a number
		if m.dword(1) == 0 {
			b[0] = 1
		}
	case structure != 0 && structure != 3:
		m.complete(invalidField, 0)
		return
	case m.dword(1) != 1: // an inactive namespace
	case structure == 0:
		le.PutUint64(b, uint64(len(t.data)/t.Sector))
		b[25] = 1
		b[26] = 1
		b[31] = 0x7e
		b[92] = anaGroup
		b[128+4+2] = byte(bits.TrailingZeros(uint(t.Sector)))
		copy(b[104:], t.NGUID[:])
	}
	m.reply(b)
}
