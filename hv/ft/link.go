package ft

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"ringo/hv/migrate"
	"ringo/internal/oplock"
)

// kind is the first byte of a message.
type kind byte

const (
	kindHeartbeat kind = 'h'
	kindAck       kind = 'a'
	kindRecords   kind = 'r' // more of this checkpoint follows

	// The last records of a checkpoint have kindEnd and its flags.
	kindEnd        kind = 0x80
	flagRunning    kind = 1
	flagLast       kind = 2
	flagPoweredOff kind = 4
)

const (
	headerSize = 5
	maxBody    = 64<<10 - headerSize
	// beats is the number of heartbeats in a Timeout.
	beats = 4
)

// link frames the messages on a connection, and detects a peer that has gone silent.
type link struct {
	conn io.ReadWriteCloser
	r    *bufio.Reader
	head [headerSize]byte

	ctx   context.Context // ends with the link
	fail  context.CancelCauseFunc
	tasks sync.WaitGroup

	sending oplock.Mutex
	sent    atomic.Bool   // since the last heartbeat was due
	reads   atomic.Uint64 // is odd while a read waits for the peer
}

func newLink(ctx context.Context, conn io.ReadWriteCloser, timeout time.Duration) *link {
	l := &link{conn: conn}
	l.r = bufio.NewReader(l)
	l.ctx, l.fail = context.WithCancelCause(ctx)
	l.tasks.Go(func() { l.watch(timeout) })
	return l
}

// close ends the link, and returns the first reason for that.
func (l *link) close(err error) error {
	l.fail(err)
	l.tasks.Wait()
	return context.Cause(l.ctx)
}

// Read implements io.Reader.
func (l *link) Read(p []byte) (int, error) {
	l.reads.Add(1)
	defer l.reads.Add(1)
	return l.conn.Read(p)
}

// watch fails the link when one read has waited for the timeout, and closes the connection when the link ends. It
// counts ticks instead of time, so that a stall of this node is not blamed on the peer.
func (l *link) watch(timeout time.Duration) {
	var last uint64
	silent := 0
	l.every(timeout/beats, func() {
		if now := l.reads.Load(); now != last || now%2 == 0 {
			last, silent = now, 0
		} else {
			silent++
			if silent == beats {
				l.fail(ErrSilent)
			}
		}
	})
	if c, ok := l.conn.(interface{ SetDeadline(time.Time) error }); ok {
		_ = c.SetDeadline(time.Now())
	}
	go l.conn.Close() // TLS may wait seconds to tell a dead peer
}

// startHeartbeats sends a heartbeat in each interval in which no other message was sent.
func (l *link) startHeartbeats(timeout time.Duration) {
	l.tasks.Go(func() {
		m := make([]byte, headerSize)
		l.every(timeout/beats, func() {
			if !l.sent.Swap(false) {
				_ = l.send(kindHeartbeat, m) // the reader reports a broken connection
			}
		})
	})
}

func (l *link) every(d time.Duration, f func()) {
	t := time.NewTicker(d)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			f()
		case <-l.ctx.Done():
			return
		}
	}
}

// send writes a message that begins with room for its header.
func (l *link) send(k kind, m []byte) error {
	m[0] = byte(k)
	binary.LittleEndian.PutUint32(m[1:], uint32(len(m)-headerSize))
	l.sending.Lock()
	defer l.sending.Unlock()
	l.sent.Store(k != kindHeartbeat)
	_, err := l.conn.Write(m)
	return err
}

// next reads the header of the next message, and skips heartbeats.
func (l *link) next() (k kind, size int, err error) {
	for {
		if _, err := io.ReadFull(l.r, l.head[:]); err != nil {
			return 0, 0, err
		}
		k, size = kind(l.head[0]), int(binary.LittleEndian.Uint32(l.head[1:]))
		if size > maxBody {
			return 0, 0, fmt.Errorf("%w: a message of %d bytes", migrate.ErrProtocol, size)
		}
		if k != kindHeartbeat || size != 0 {
			return k, size, nil
		}
	}
}
