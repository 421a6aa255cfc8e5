package mem

import (
	"encoding/binary"
	"errors"
	"time"

	"ringo/devices/virtio"
	"ringo/memory"
)

// Requests and responses (section 5.15.6 "Device Operation").
const (
	requestPlug      = 0
	requestUnplug    = 1
	requestUnplugAll = 2
	requestState     = 3

	responseACK   = 0
	responseNACK  = 1 // more than the guest was asked for
	responseBusy  = 2 // try again later
	responseError = 3
	responseLater = -1 // not of the standard: the request stays for another turn

	statePlugged   = 0
	stateUnplugged = 1
	stateMixed     = 2

	requestSize  = 24
	responseSize = 10
)

// What a request costs of a turn.
const (
	blocksPerWork = 64        // to look at so many blocks
	bytesPerWork  = 256 << 10 // to free so many bytes
	unplugStep    = 64 << 20  // is unplugged at a time
)

// retryDelay is an unplug's wait for a block that is pinned or being evicted.
const retryDelay = 50 * time.Millisecond

var errShort = errors.New("a request or its response is cut short")

// request is a request with the range that it is about.
type request struct {
	kind uint16
	memory.Range
}

// Serve answers requests in order.
func (m *model) Serve(q *virtio.Queue) {
	le := binary.LittleEndian
	for c := q.Pop(); c != nil; c = q.Pop() {
		if len(c.Head) < requestSize || virtio.Len(c.In) < responseSize {
			c.Fail(errShort)
			q.Push(c, 0, false)
			return
		}
		r := request{le.Uint16(c.Head), memory.Range{GPA: memory.GPA(le.Uint64(c.Head[8:])), Size: uint64(le.Uint16(c.Head[16:])) * BlockSize}}
		response, state := m.answer(q, r)
		if response == responseLater {
			q.Unpop([]*virtio.Chain{c})
			return
		}
		m.Reset()
		var p [responseSize]byte
		le.PutUint16(p[0:], uint16(response))
		le.PutUint16(p[8:], state)
		if err := c.WriteAt(p[:], 0); err != nil {
			c.Fail(err)
		}
		q.Push(c, responseSize, false)
	}
}

// answer carries a request out, or a part of it.
func (m *model) answer(q *virtio.Queue, r request) (response int, state uint16) {
	if r.kind == requestUnplugAll {
		r.Range = m.region
	}
	if r.kind > requestState || !m.holds(r.Range) {
		return responseError, 0
	}
	if r.kind == requestUnplugAll || r.kind == requestUnplug && m.underWay && m.unplugging == r {
		return m.unplug(q, r), 0
	}
	q.Spend(int(r.Size / BlockSize / blocksPerWork))
	switch state = m.state(r.Range); {
	case r.kind == requestState:
		return responseACK, state
	case r.kind == requestUnplug && state == statePlugged:
		return m.unplug(q, r), 0
	case r.kind == requestUnplug || state != stateUnplugged:
		return responseError, 0
	case m.plugged()+r.Size > m.requested.Load():
		return responseNACK, 0
	case m.memory.Hotplug().Plug(r.GPA, r.Size) != nil:
		return responseBusy, 0 // after a NACK Linux would ask again at once
	}
	return responseACK, 0
}

// unplug unplugs until the turn ends. A driver goes on using all blocks of an UNPLUG that has
// failed, so that waits for busy blocks; it uses none after UNPLUG ALL.
func (m *model) unplug(q *virtio.Queue, r request) (response int) {
	if !m.underWay || m.unplugging != r {
		m.unplugging, m.unplugged, m.underWay = r, 0, true
	}
	for {
		before, n := m.plugged(), min(r.Size-m.unplugged, unplugStep)
		if before == 0 || n == 0 {
			break
		}
		err := m.memory.Hotplug().Unplug(r.GPA+memory.GPA(m.unplugged), n)
		more := q.Spend(1 + int((before-m.plugged())/bytesPerWork))
		if err != nil && r.kind == requestUnplug {
			m.retry.Reset(retryDelay)
			return responseLater
		}
		m.unplugged += n
		if !more && m.unplugged < r.Size {
			q.Leave()
			return responseLater
		}
	}
	if r.kind == requestUnplugAll && m.plugged() != 0 {
		return responseBusy
	}
	return responseACK
}
