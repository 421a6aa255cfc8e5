package remote

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// clientSilence is how long a server keeps a connection on which nothing arrives.
const clientSilence = 5 * time.Second

// Export is what a server offers for one route.
type Export interface {
	// Info describes the LUN.
	Info() block.Info
	// Open is called before the first request, which a client sends only when its route is committed.
	// The server closes the disk.
	Open(ctx context.Context) (block.Disk, error)
	// Done is closed when the connection is to end.
	Done() <-chan struct{}
}

// server serves one connection.
type server struct {
	conn    net.Conn
	export  Export
	answers chan *forwarded // has room for all that may be in flight
	bytes   atomic.Int64    // in flight
	parts   atomic.Int32
}

// forwarded is a request of the client.
type forwarded struct {
	block.Request
	frame  frame
	server *server
	buffer *layer.Buffer
	piece  [1][]byte
}

// Complete implements block.Completer.
func (f *forwarded) Complete(*block.Request, bool) { f.server.answers <- f }

// Serve answers a client until the connection, the export or ctx ends, and closes conn. Requests may
// still be in flight on the export's disk then.
func Serve(ctx context.Context, conn net.Conn, find func(Hello) (Export, error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	r := bufio.NewReaderSize(&watchedConn{Conn: conn, silence: clientSilence}, readBuffer)
	var h Hello
	if err := readGreeting(r, &h); err != nil {
		return err
	}
	export, err := find(h)
	if err != nil {
		return writeGreeting(conn, welcome{Refused: err.Error()})
	}
	info := export.Info()
	if err := writeGreeting(conn, welcome{Size: info.Size, Sector: info.Sector, Discard: info.Discard}); err != nil {
		return err
	}
	s := &server{conn: conn, export: export, answers: make(chan *forwarded, maxParts+1)}
	go func() {
		defer cancel()
		s.answer(ctx)
	}()
	return s.receive(ctx, r)
}

func (s *server) receive(ctx context.Context, r *bufio.Reader) error {
	var disk block.Disk
	for {
		f, err := readFrame(r)
		if err != nil {
			return err
		}
		if s.parts.Add(1) > maxParts+1 || s.bytes.Add(int64(f.dataBytes())) > maxWindow {
			return errProtocol
		}
		w := &forwarded{frame: f, server: s}
		if f.op == ping {
			s.answers <- w
			continue
		}
		if disk == nil {
			if disk, err = s.export.Open(ctx); err != nil {
				return err
			}
			defer disk.Close()
		}
		w.Request = block.Request{Op: f.op, Offset: f.offset, Length: f.length, FUA: f.fua, Unmap: f.unmap, Done: w}
		if f.op <= block.Write {
			w.buffer = layer.NewBuffer(f.length)
			w.piece[0] = w.buffer.Bytes
			w.Pieces = w.piece[:]
		}
		if f.op == block.Write {
			if _, err := io.ReadFull(r, w.piece[0]); err != nil {
				return err
			}
		}
		disk.Submit(0, []*block.Request{&w.Request})
	}
}

// answer sends the results, until one cannot be told or sent.
func (s *server) answer(ctx context.Context) {
	w := bufio.NewWriterSize(s.conn, writeBuffer)
	for {
		var f *forwarded
		select {
		case f = <-s.answers:
		case <-s.export.Done():
			return
		case <-ctx.Done():
			return
		}
		s.parts.Add(-1)
		s.bytes.Add(-int64(f.frame.dataBytes()))
		var known bool
		if f.frame.status, known = statusOf(f.Err); !known {
			return
		}
		if f.frame.op == ping {
			f.frame.offset = s.export.Info().Size
		}
		err := f.frame.write(w)
		if f.frame.op == block.Read && f.Err == nil {
			_, err = w.Write(f.piece[0])
		}
		if f.buffer.Free(); err == nil && len(s.answers) == 0 {
			err = w.Flush()
		}
		if err != nil {
			return
		}
	}
}
