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
	PreCopier
	// Converge bounds what the guest dirties from now on.
	Converge() error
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

// Rejoin connects a new primary to a secondary that has kept its checkpoint through a switchover. No Seed is needed
// then.
func Rejoin(c io.ReadWriter, id, target string) error {
	_, err := query(c, kindRejoin, question{ID: id, Node: target})
	return err
}

// errFollow ends the pre-copy of a secondary.
var errFollow = fmt.Errorf("%w: checkpoints in a migration", ErrProtocol)

// checkpointConn returns the connection for package ft. Neither side's stream has read ahead: the primary
// sends nothing before the answer, and the secondary sends nothing before the primary.
func (l *stream) checkpointConn() (io.ReadWriteCloser, error) {
	conn, ok := l.conn.(io.ReadWriteCloser)
	if !ok {
		return nil, errors.New("checkpoints need a connection that can be closed")
	}
	return conn, nil
}

func (t *Destination) follow(l *stream, h *Hello, vm Incoming) (runs bool, err error) {
	conn, err := l.checkpointConn()
	if err != nil {
		return false, errors.Join(err, l.refuse(err))
	}
	if err := l.sendJSON(kindAnswer, answer{}); err != nil {
		return false, err
	}
	l.heap.Give(contentCost)
	return t.Host.Follow(h, vm, conn), nil
}

func (t *Destination) rejoin(l *stream, q question) error {
	conn, err := l.checkpointConn()
	var serve func(io.ReadWriteCloser)
	if err == nil {
		serve, err = t.Host.Rejoin(q.ID)
	}
	if err != nil {
		return errors.Join(err, l.refuse(err))
	}
	err = l.sendJSON(kindAnswer, answer{})
	serve(conn) // which notices a broken connection itself
	return err
}
