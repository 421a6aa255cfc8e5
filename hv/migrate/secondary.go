package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// secondaryVersion is in the Hello for a secondary of a fault-tolerant VM.
const secondaryVersion = 6

// Primary is a VM that can be copied to a secondary: an hv.Primary.
type Primary interface {
	Outgoing
	// Converge bounds what the guest dirties from now on.
	Converge() error
}

// SecondaryHost is a Host that can be the secondary of a fault-tolerant VM.
type SecondaryHost interface {
	// Follow receives checkpoints after the pre-copy, and reports whether this node has taken over.
	Follow(h *Hello, vm Incoming, conn io.ReadWriteCloser) (runs bool)
	// Rejoin finds the secondary of the Hello with that ID. serve receives a new primary's checkpoints.
	Rejoin(id string) (serve func(io.ReadWriteCloser), err error)
}

// Seed copies a running VM's memory to a new secondary. The connection is then ready for package ft.
func Seed(ctx context.Context, c io.ReadWriter, h Hello, vm Primary, o Options) error {
	l := newStream(c)
	if o.Progress != nil {
		l.progress = func(sent uint64) { o.Progress(sent, max(sent, o.PartBytes+vm.Size())) }
	}
	h.Secondary = true
	a, err := handshake(l, h)
	if err == nil {
		_, err = sendParts(ctx, l, a, &o)
	}
	if err == nil {
		err = precopy(ctx, l, vm, &o, nil)
	}
	if err == nil {
		err = vm.Converge()
	}
	if err == nil {
		_, err = vm.CopyContext(ctx, l)
	}
	if err == nil {
		err = l.sendNow(kindFollow)
	}
	if err == nil {
		_, err = l.expectOK()
	}
	return err
}

// Rejoin takes the place of Seed for a secondary that has kept its checkpoint through a switchover.
func Rejoin(c io.ReadWriter, id, target string) error {
	_, err := query(c, kindRejoin, question{ID: id, Node: target})
	return err
}

// errFollow ends the pre-copy of a secondary.
var errFollow = fmt.Errorf("%w: checkpoints in a migration", ErrProtocol)

// secondary returns the Host and the connection for checkpoints. Neither side's stream has read ahead:
// the primary sends nothing before the answer, and the secondary nothing before the primary.
func (t *Destination) secondary(l *stream) (SecondaryHost, io.ReadWriteCloser, error) {
	host, ok := t.Host.(SecondaryHost)
	conn, closes := l.conn.(io.ReadWriteCloser)
	if !ok || !closes {
		return nil, nil, errors.New("this node cannot be a secondary")
	}
	return host, conn, nil
}

func (t *Destination) follow(l *stream, h *Hello, vm Incoming) (runs bool, err error) {
	host, conn, err := t.secondary(l)
	if err != nil {
		return false, errors.Join(err, l.refuse(err))
	}
	if err := l.sendJSON(kindAnswer, answer{}); err != nil {
		return false, err
	}
	l.heap.Give(contentCost)
	return host.Follow(h, vm, conn), nil
}

func (t *Destination) rejoin(l *stream, q question) error {
	host, conn, err := t.secondary(l)
	var serve func(io.ReadWriteCloser)
	if err == nil {
		serve, err = host.Rejoin(q.ID)
	}
	if err != nil {
		return errors.Join(err, l.refuse(err))
	}
	err = l.sendJSON(kindAnswer, answer{})
	serve(conn) // which notices a broken connection itself
	return err
}
