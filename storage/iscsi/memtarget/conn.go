package memtarget

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"time"

	"ringo/storage/iscsi/pdu"
)

// Limits that the target tells at login; small, so that little data shows all of them.
const (
	maxSegment = 16 << 10
	maxBurst   = 40 << 10
)

// conn is a session of one connection.
type conn struct {
	net.Conn
	t      *Target
	portal int
	over   chan struct{}
	in     pdu.Reader
	dig    pdu.Digests
	nexus  string // initiator with ISID, and group of portals
	direct *Nexus // takes the PDUs of a session without a connection
	joined string // the same once it is logged in; the target's lock protects it

	turn          chan struct{} // holds a token while the fields below are in use
	statSN, cmdSN uint32
	writes        map[uint32]*command // the task set: commands that wait for data or their time, or are lost
	resets        int                 // of the unit, that the task set has seen
}

// command is a SCSI command with its data.
type command struct {
	tag  uint32
	lun  uint16
	cdb  []byte
	data []byte // written
	want int    // bytes of data in all

	aborts map[string]bool // the nexuses whose commands it ends
}

var errEnd = errors.New("the connection ends here")

func (c *conn) serve() {
	defer c.inTurn(func() { clear(c.writes) })
	defer c.Close()
	if c.login() != nil {
		return
	}
	if c.t.AttentionAtLogin {
		c.t.Unit.reserved.attentions.raise(c.nexus, 0x2900)
	}
	for {
		var h pdu.Header
		data, err := c.in.Read(&h)
		if err != nil {
			return
		}
		switch c.fault(&h) {
		case Cut:
			return
		case Lose:
			c.inTurn(func() { c.lose(&h) })
			continue
		case Late:
			c.t.mu.Lock()
			c.t.late = append(c.t.late, late{c, &command{lun: c.t.LUN, cdb: bytes.Clone(h[32:]), data: bytes.Clone(data)}})
			c.t.mu.Unlock()
			c.stall()
			return
		}
		c.inTurn(func() { err = c.handlePDU(&h, data) })
		if err != nil {
			return
		}
	}
}

// inTurn calls f with the session to itself, and without the commands that a reset has ended.
func (c *conn) inTurn(f func()) {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if n := c.t.Resets(); n != c.resets {
		c.resets = n
		clear(c.writes)
	}
	f()
}

// fault asks the test which fault to inject. A stall lasts until the connection is closed.
func (c *conn) fault(h *pdu.Header) Fault {
	f := None
	if c.t.Misbehave != nil {
		f = c.t.Misbehave(h)
	}
	if f == None && c.t.MisbehaveAt != nil {
		f = c.t.MisbehaveAt(c.portal, h)
	}
	if f == Stall {
		c.stall()
		return Cut
	}
	return f
}

// stall does nothing until the connection is closed.
func (c *conn) stall() {
	for err := error(nil); err == nil; {
		_, err = c.Conn.Read(make([]byte, 64<<10))
	}
}

// lose counts a command that will never be answered.
func (c *conn) lose(h *pdu.Header) {
	if h.Op() == pdu.Command {
		c.cmdSN++
		c.writes[h.Word(pdu.AtTask)] = &command{want: -1}
	}
}

// answer begins a PDU for the initiator.
func answer(op pdu.Op, to *pdu.Header) *pdu.Header {
	h := &pdu.Header{0: byte(op), 1: pdu.Final}
	h.Set(pdu.AtTask, to.Word(pdu.AtTask))
	return h
}

// send completes a PDU and sends it.
func (c *conn) send(h *pdu.Header, data []byte) error {
	if c.direct != nil {
		c.direct.receive(h, data)
		return nil
	}
	window := c.t.Window
	if window == 0 {
		window = 32
	}
	h.Set(pdu.AtStatSN, c.statSN)
	h.Set(pdu.AtExpCmdSN, c.cmdSN)
	h.Set(pdu.AtMaxCmdSN, c.cmdSN+window-1)
	if h.Op() != pdu.R2T && (h.Op() != pdu.DataIn || h[1]&1 != 0) {
		c.statSN++
	}
	out := c.dig.Append(nil, h, data)
	switch c.fault(h) {
	case Cut:
		_, _ = c.Write(out[:len(out)/2])
		return errEnd
	case Corrupt:
		out[len(out)-1-len(data)/2] ^= 0x10
	case Lose:
		return nil
	}
	_, err := c.Write(out)
	return err
}

// handlePDU acts on a PDU in the full feature phase.
func (c *conn) handlePDU(h *pdu.Header, data []byte) error {
	if h[0]&pdu.Immediate == 0 && h.Op() != pdu.DataOut {
		if h.Word(pdu.AtCmdSN) != c.cmdSN {
			return errEnd
		}
		c.cmdSN++
	}
	tag := h.Word(pdu.AtTask)
	switch h.Op() {
	case pdu.NopOut:
		if tag == pdu.NoTag {
			return nil
		}
		a := answer(pdu.NopIn, h)
		a.Set(pdu.AtTransfer, pdu.NoTag)
		return c.send(a, data)
	case pdu.LogoutReq:
		_ = c.send(answer(pdu.LogoutResp, h), nil)
		return errEnd
	case pdu.TextReq:
		return c.sendTargets(h)
	case pdu.TaskReq:
		return c.manageTask(h)
	case pdu.Command:
		const writes = 0x20
		w := &command{tag: tag, cdb: append([]byte(nil), h[32:]...), data: append([]byte(nil), data...)}
		if h[1]&writes != 0 {
			w.want = int(h.Word(pdu.AtTransfer))
		}
		w.lun = binary.BigEndian.Uint16(h[pdu.AtLUN:])
		if c.t.WithoutImmediateData && len(data) > 0 {
			return errEnd
		}
		if c.t.Depth > 0 && len(c.writes) >= c.t.Depth {
			return c.respond(h, taskSetFull, nil)
		}
		c.writes[tag] = w
		return c.advance(h, w)
	case pdu.DataOut:
		w := c.writes[tag]
		if w == nil || w.want < 0 {
			return nil
		}
		if int(h.Word(pdu.AtOffset)) != len(w.data) {
			return errEnd
		}
		w.data = append(w.data, data...)
		if h[1]&pdu.Final == 0 {
			return nil
		}
		return c.advance(h, w)
	}
	return errEnd
}

// advance asks for more data, or carries a command out.
func (c *conn) advance(h *pdu.Header, w *command) error {
	if rest := w.want - len(w.data); rest > 0 {
		a := answer(pdu.R2T, h)
		a.Set(pdu.AtTransfer, w.tag^0x5555)
		a.Set(pdu.AtOffset, uint32(len(w.data)))
		a.Set(pdu.AtLength, uint32(min(rest, maxBurst)))
		return c.send(a, nil)
	}
	takes := c.t.timeFor(w.cdb[:])
	if takes == 0 {
		return c.complete(h, w)
	}
	to := *h
	time.AfterFunc(takes, func() {
		c.inTurn(func() {
			if c.writes[w.tag] == w && c.complete(&to, w) != nil {
				_ = c.Close()
			}
		})
	})
	return nil
}

// timeFor returns how long a command stays in the task set.
func (t *Target) timeFor(cdb []byte) time.Duration {
	const read, write, synchronize10, synchronize16, fua = 0x88, 0x8a, 0x35, 0x91, 0x08
	switch op := cdb[0]; {
	case op == write && cdb[1]&fua != 0:
		return t.Latency + t.FlushTime
	case op == read || op == write:
		return t.Latency
	case op == synchronize10 || op == synchronize16:
		return t.FlushTime
	}
	return 0
}

// complete carries a command out and answers it.
func (c *conn) complete(h *pdu.Header, w *command) error {
	delete(c.writes, w.tag)
	if c.t.Override != nil {
		if s := c.t.Override(c.portal, w.cdb); s != nil {
			return c.override(h, w, s)
		}
	}
	if c.stallWrite(h, w) {
		return nil
	}
	out, status, why := c.execute(w)
	if w.aborts != nil {
		to := *h
		return c.answerAbort(func(o *conn) bool { return w.aborts[o.joined] }, func(ok bool) error {
			if !ok {
				return c.respond(&to, check, sense(11, 0x4400)) // ABORTED COMMAND, internal target failure
			}
			return c.respond(&to, good, nil)
		})
	}
	if status != good {
		return c.respond(h, status, why)
	}
	if c.t.AlterData != nil {
		out = c.t.AlterData(w.cdb, out)
	}
	if len(out) == 0 {
		return c.respond(h, good, nil)
	}
	return c.deliver(h, out, true)
}

// override ends a command with a status that the test has chosen.
func (c *conn) override(h *pdu.Header, w *command, s *Status) error {
	if s.Done {
		out, status, why := c.execute(w)
		if status != good {
			return c.respond(h, status, why)
		}
		if err := c.deliver(h, out, false); err != nil {
			return err
		}
	}
	if s.Status != check {
		return c.respond(h, s.Status, nil)
	}
	why := sense(s.Key, s.Code)
	if s.Deferred {
		why[0] = 0x71
	}
	return c.respond(h, check, why)
}

// respond sends a status, with sense data if there is any.
func (c *conn) respond(h *pdu.Header, status byte, sense []byte) error {
	a := answer(pdu.Response, h)
	a[3] = status
	if sense == nil {
		return c.send(a, nil)
	}
	return c.send(a, append(binary.BigEndian.AppendUint16(nil, uint16(len(sense))), sense...))
}

// deliver sends Data-In PDUs, and perhaps the status GOOD with the last one.
func (c *conn) deliver(h *pdu.Header, out []byte, withStatus bool) error {
	for at := 0; at < len(out); {
		n := min(len(out)-at, 64<<10)
		a := answer(pdu.DataIn, h)
		if at+n < len(out) {
			a[1] = 0
		} else if withStatus {
			a[1] |= 1
		}
		a.Set(pdu.AtTransfer, pdu.NoTag)
		a.Set(pdu.AtOffset, uint32(at))
		if err := c.send(a, out[at:at+n]); err != nil {
			return err
		}
		at += n
	}
	return nil
}

// manageTask handles a task management request.
func (c *conn) manageTask(h *pdu.Header) error {
	const abortTask, unitReset, notThere, unsupported, rejected = 1, 5, 1, 5, 255
	a := answer(pdu.TaskResp, h)
	if h[1]&0x7f == unitReset && c.t.ResetResponse != 0 {
		a[2] = c.t.ResetResponse
		return c.send(a, nil)
	}
	if h[1]&0x7f == unitReset {
		c.t.Reset()
		return c.answerAbort(func(*conn) bool { return true }, func(ok bool) error {
			if !ok {
				a[2] = rejected
			}
			return c.send(a, nil)
		})
	}
	if h[1]&0x7f != abortTask {
		a[2] = unsupported
	} else if w := h.Word(20); c.writes[w] == nil {
		a[2] = notThere
	} else {
		delete(c.writes, w)
	}
	return c.send(a, nil)
}
