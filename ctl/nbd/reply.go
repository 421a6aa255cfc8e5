package nbd

import (
	"net"
	"sync"
	"sync/atomic"
)

// replier sends the replies of a connection. After a failure it closes the connection, which also ends the reading of
// requests, so its methods return no error.
type replier struct {
	conn       net.Conn
	structured bool
	broken     atomic.Bool

	mu sync.Mutex // held while a simple reply or a chunk is on its way, so that none is interleaved with another
}

func simpleHeader(r request, code errno) []byte {
	header := order.AppendUint32(make([]byte, 0, 16), magicSimpleReply)
	header = order.AppendUint32(header, uint32(code))
	return order.AppendUint64(header, r.cookie)
}

// succeed answers a command without data. Such a reply may be simple, whatever was negotiated.
func (o *replier) succeed(r request) { o.send(simpleHeader(r, 0)) }

func (o *replier) fail(r request, code errno, why string) {
	if !o.structured {
		o.send(simpleHeader(r, code))
		return
	}
	why = wireString(why)
	head := order.AppendUint16(order.AppendUint32(nil, uint32(code)), uint16(len(why)))
	o.chunk(r, chunkError, true, head, []byte(why))
}

// chunk sends a part of a structured reply. Its payload is head and body.
func (o *replier) chunk(r request, kind uint16, last bool, head, body []byte) {
	var flags uint16
	if last {
		flags = chunkFlagDone
	}
	header := order.AppendUint32(make([]byte, 0, 32), magicChunk)
	header = order.AppendUint16(header, flags)
	header = order.AppendUint16(header, kind)
	header = order.AppendUint64(header, r.cookie)
	header = order.AppendUint32(header, uint32(len(head)+len(body)))
	o.send(append(header, head...), body)
}

func (o *replier) send(parts ...[]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sendLocked(parts...)
}

func (o *replier) sendLocked(parts ...[]byte) {
	buffers := net.Buffers(parts)
	if _, err := buffers.WriteTo(o.conn); err != nil {
		o.disconnect()
	}
}

func (o *replier) disconnect() {
	o.broken.Store(true)
	_ = o.conn.Close()
}
