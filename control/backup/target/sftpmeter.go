package target

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
)

const (
	// During one operation, a server may send the requested data, plus sessionAllowance bytes, plus entryAllowance
	// bytes per directory entry. OpenSSH uses about 175 bytes per entry.
	sessionAllowance, entryAllowance = 512 << 10, 400
	// fxpName is the type of the SFTP packet that has directory entries.
	fxpName = 104
)

// meter limits the bytes and the directory entries that a server may send during one operation.
type meter struct {
	net.Conn
	bytes, entries atomic.Int64 // the remaining allowance
}

// reset sets the allowance for an operation that transfers the given number of
// bytes.
func (m *meter) reset(bytes int) {
	m.bytes.Store(int64(sessionAllowance + bytes + bytes/8))
	m.entries.Store(MaxDirectory)
}

func (m *meter) exceeded() bool { return m.bytes.Load() <= 0 || m.entries.Load() < 0 }

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.Conn.Read(p)
	if m.bytes.Load() <= 0 || m.bytes.Add(int64(-n)) <= 0 {
		return 0, errTooLong
	}
	return n, err
}

// packetReader passes on a server's SFTP packets, and counts the directory entries in them.
type packetReader struct {
	from  io.Reader
	meter *meter

	buffer [13]byte // length, type, request ID, and for fxpName the count
	head   []byte   // the unread part of buffer
	body   int64    // the unread bytes of the packet after its head
}

func (r *packetReader) Read(p []byte) (n int, err error) {
	if len(r.head) == 0 && r.body == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	if len(r.head) > 0 {
		n = copy(p, r.head)
		r.head = r.head[n:]
		return n, nil
	}
	n, err = r.from.Read(p[:min(int64(len(p)), r.body)])
	r.body -= int64(n)
	return n, err
}

// next reads the head of a packet.
func (r *packetReader) next() error {
	if _, err := io.ReadFull(r.from, r.buffer[:4]); err != nil {
		return err
	}
	length := int64(binary.BigEndian.Uint32(r.buffer[:]))
	head := r.buffer[:min(4+length, int64(len(r.buffer)))]
	if _, err := io.ReadFull(r.from, head[4:]); err != nil {
		return err
	}
	if len(head) == len(r.buffer) && head[4] == fxpName {
		count := int64(binary.BigEndian.Uint32(head[9:]))
		if r.meter.entries.Add(-count) < 0 {
			return errTooLong
		}
		r.meter.bytes.Add(count * entryAllowance)
	}
	r.head, r.body = head, 4+length-int64(len(head))
	return nil
}
