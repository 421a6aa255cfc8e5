package memtarget

import (
	"bytes"
	"fmt"
	"net"
	"sync"

	"ringo/storage/iscsi/pdu"
)

// Nexus joins an initiator port to a target port without iSCSI, as Fibre Channel and SAS do. Its
// registration belongs to the two ports, and nothing but an abort or a reset ends its commands.
type Nexus struct {
	conn *conn

	mu      sync.Mutex
	lastTag uint32
	pending map[uint32]*exchange
}

// Answer is the end of a command. For a reset, Status is 0 if it has succeeded.
type Answer struct {
	Status      byte
	Sense, Data []byte
}

type exchange struct {
	data []byte
	done func(Answer)
}

// noConn stands in for the connection, which CutAbort closes.
type noConn struct {
	net.Conn
	cut func()
}

func (c noConn) Close() error {
	go c.cut()
	return nil
}

// Attach logs an initiator port in at a portal. cut is called when the target drops the link.
func (t *Target) Attach(initiator string, portal int, cut func()) *Nexus {
	n := &Nexus{pending: map[uint32]*exchange{}}
	c := &conn{Conn: noConn{cut: cut}, t: t, portal: portal, direct: n, turn: make(chan struct{}, 1), writes: map[uint32]*command{}}
	c.nexus = fmt.Sprintf("%s at %d", initiator, portal)
	c.joined, n.conn = c.nexus, c
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.conns == nil {
		t.conns, t.nexuses = map[*conn]bool{}, map[string]int{}
	}
	t.nexuses[c.nexus] = portal
	return n
}

func (n *Nexus) begin(done func(Answer)) *pdu.Header {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastTag++
	n.pending[n.lastTag] = &exchange{done: done}
	h := new(pdu.Header)
	h.Set(pdu.AtTask, n.lastTag)
	return h
}

// Start sends a command. done is called on a goroutine of its own, unless the command is aborted. abort
// is ABORT TASK, and reports false for a write that the back end has.
func (n *Nexus) Start(cdb, out []byte, done func(Answer)) (abort func() bool) {
	c, h := n.conn, n.begin(done)
	w := &command{tag: h.Word(pdu.AtTask), lun: c.t.LUN, cdb: bytes.Clone(cdb), data: bytes.Clone(out)}
	c.inTurn(func() {
		c.writes[w.tag] = w
		_ = c.advance(h, w)
	})
	return func() bool {
		c.inTurn(func() { delete(c.writes, w.tag) })
		c.t.mu.Lock()
		defer c.t.mu.Unlock()
		return c.t.stalled == nil || c.t.stalled.command != w
	}
}

// Reset sends LOGICAL UNIT RESET.
func (n *Nexus) Reset(done func(Answer)) {
	const unitReset = 5
	h := n.begin(done)
	h[1] = unitReset
	n.conn.inTurn(func() { _ = n.conn.manageTask(h) })
}

func (n *Nexus) receive(h *pdu.Header, data []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	tag := h.Word(pdu.AtTask)
	x := n.pending[tag]
	a := Answer{Status: h[3]}
	switch {
	case h.Op() == pdu.TaskResp:
		a.Status = h[2]
	case h.Op() == pdu.DataIn:
		x.data = append(x.data, data...)
		if h[1]&1 == 0 {
			return
		}
	case len(data) > 2:
		a.Sense = data[2:]
	}
	a.Data = x.data
	delete(n.pending, tag)
	go x.done(a)
}
