package rpc

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"ringo/storage/nfs/xdr"
)

// Errors of a call whose connection has ended. They wrap the reason.
var (
	ErrNotSent    = errors.New("the connection is lost")
	ErrUnanswered = errors.New("the connection was lost before the answer")
)

// Errors with which a server rejects a call. A rejected call has had no effect.
var (
	ErrProgram = errors.New("the server does not offer this program or version")
	ErrAuth    = errors.New("the server rejects the credentials")
)

// Procedure names what is called.
type Procedure struct{ Program, Version, Number uint32 }

// Call is one request. From Send until its Handler has been called it belongs to the connection.
type Call struct {
	Procedure
	Args xdr.Encoder
	// Data follows Args without a copy, and is padded.
	Data    [][]byte
	Handler Handler

	sending sync.Mutex // held while Args and Data are read
	sent    int        // the watchdog's tick when it was sent
}

// Handler gets the outcome of a call. It must not block.
type Handler interface {
	// Answered reads the results, as far as it needs them. An error ends the connection, and Failed follows.
	Answered(r *Record) error
	Failed(err error)
}

// Reply is a Handler that reads all results into memory, for a caller that waits.
type Reply struct {
	buffer []byte
	done   chan error
}

// smallReply bounds the results of a Reply without a buffer.
const smallReply = 68 << 10

// NewReply reads the results into a buffer, which may be nil. If Wait fails, the buffer may still be written.
func NewReply(buffer []byte) *Reply { return &Reply{buffer, make(chan error, 1)} }

// Answered implements Handler.
func (w *Reply) Answered(r *Record) error {
	limit := max(cap(w.buffer), smallReply)
	for w.buffer = w.buffer[:0]; ; {
		p, err := r.Take(limit)
		switch {
		case err != nil:
			return err
		case len(p) == 0:
			w.done <- nil
			return nil
		case len(w.buffer)+len(p) > limit:
			return fmt.Errorf("%w: it has more than %d bytes", xdr.ErrMalformed, limit)
		}
		w.buffer = append(w.buffer, p...)
	}
}

// Failed implements Handler.
func (w *Reply) Failed(err error) { w.done <- err }

// Wait returns the results.
func (w *Reply) Wait(ctx context.Context) (*xdr.Decoder, error) {
	select {
	case err := <-w.done:
		if err != nil {
			return nil, err
		}
		return new(xdr.NewDecoder(w.buffer)), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Do makes a call and waits for its results. It reads them into buffer, which may be nil; see NewReply.
func (c *Conn) Do(ctx context.Context, p Procedure, args xdr.Encoder, buffer []byte) (*xdr.Decoder, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	reply := NewReply(buffer)
	c.Send(&Call{Procedure: p, Args: args, Handler: reply})
	return reply.Wait(ctx)
}
