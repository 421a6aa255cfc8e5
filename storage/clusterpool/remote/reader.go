package remote

import (
	"io"
	"net"
	"time"

	"ringo/internal/cork"
)

// reader reads a connection, and fails after a time without data. It has no buffer: TLS keeps the
// decrypted record, and another buffer would cost a copy.
type reader struct {
	conn    net.Conn
	silence time.Duration
	armed   time.Time
	header  [headerSize]byte
}

func newReader(conn net.Conn, silence time.Duration) *reader {
	return &reader{conn: conn, silence: silence}
}

func (r *reader) Read(p []byte) (int, error) {
	r.extendDeadline()
	return r.conn.Read(p)
}

// fill reads until all pieces are full. It reads the clock only once for a TLS record's worth of data.
func (r *reader) fill(pieces ...[]byte) error {
	unchecked := cork.RecordSize
	for _, p := range pieces {
		for len(p) > 0 {
			if unchecked >= cork.RecordSize {
				r.extendDeadline()
				unchecked = 0
			}
			n, err := r.conn.Read(p)
			p, unchecked = p[n:], unchecked+n
			if err != nil && (len(p) > 0 || err != io.EOF) {
				return err
			}
		}
	}
	return nil
}

func (r *reader) extendDeadline() {
	if time.Since(r.armed) > r.silence/16 { // a deadline costs a timer
		r.armed = time.Now()
		_ = r.conn.SetReadDeadline(r.armed.Add(r.silence)) // the read reports a closed connection
	}
}
