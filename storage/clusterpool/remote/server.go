package remote

import (
	"context"
	"net"
	"sync"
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
	answers chan *forwarded // has room for all that may be in flight, and for the nil that ends it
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

var forwardedPool = sync.Pool{New: func() any { return new(forwarded) }}

func (f *forwarded) free() {
	f.buffer.Free()
	*f = forwarded{}
	forwardedPool.Put(f)
}

// Complete implements block.Completer.
func (f *forwarded) Complete(*block.Request, bool) { f.server.answers <- f }

// Serve answers a client until the connection, the export or ctx ends, and closes conn. Requests may
// still be in flight on the export's disk then.
func Serve(ctx context.Context, conn net.Conn, find func(Hello) (Export, error), answerer Answerer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	r := newReader(conn, clientSilence)
	var h Hello
	if err := readGreeting(r, &h); err != nil {
		return err
	}
	if h.Question != nil && answerer != nil {
		return answerer.reply(conn, r, h.Question)
	}
	export, err := find(h)
	if err != nil {
		return writeGreeting(conn, welcome{Refused: err.Error()})
	}
	info := export.Info()
	if err := writeGreeting(conn, welcome{Size: info.Size, Sector: info.Sector, Discard: info.Discard, Cache: &info.Cache}); err != nil {
		return err
	}
	s := &server{conn: conn, export: export, answers: make(chan *forwarded, maxParts+2)}
	go func() {
		defer cancel()
		s.answer()
	}()
	go func() { // saves a select for each answer
		select {
		case <-export.Done():
			cancel()
		case <-ctx.Done():
		}
		s.answers <- nil
	}()
	return s.receive(ctx, r)
}

func (s *server) receive(ctx context.Context, r *reader) error {
	var disk block.Disk
	batch := make([]*block.Request, 1)
	for {
		f, err := readFrame(r)
		if err != nil {
			return err
		}
		if s.parts.Add(1) > maxParts+1 || s.bytes.Add(int64(f.dataBytes())) > maxWindow {
			return errProtocol
		}
		w := forwardedPool.Get().(*forwarded)
		w.frame, w.server = f, s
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
			if err := r.fill(w.piece[0]); err != nil {
				return err
			}
		}
		batch[0] = &w.Request
		disk.Submit(0, batch)
	}
}

// answer sends the results, until one cannot be told or sent, or the connection ends.
func (s *server) answer() {
	w := newWriter(s.conn)
	for f := <-s.answers; f != nil; f = <-s.answers {
		s.parts.Add(-1)
		s.bytes.Add(-int64(f.frame.dataBytes()))
		var known bool
		if f.frame.status, known = statusOf(f.Err); !known {
			return
		}
		if f.frame.op == ping {
			f.frame.offset = s.export.Info().Size
		}
		err := f.frame.write(w.Writer)
		if f.frame.op == block.Read && f.Err == nil {
			_, err = w.Write(f.piece[0])
		}
		f.free()
		if err == nil && len(s.answers) == 0 {
			err = w.Flush()
		}
		if err != nil {
			return
		}
	}
}
