package nbd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

const (
	// workers is how many calls of the backend a connection has in progress.
	workers = 4
	// maxQueued is how many jobs wait for a worker before the connection is read no further.
	maxQueued = 64
	pieceSize = 512 << 10
)

type piece = [pieceSize]byte

var pieces = sync.Pool{New: func() any { return new(piece) }}

// request is the header of a command.
type request struct {
	flags, command uint16
	cookie, offset uint64
	length         uint32
}

// transmission is the second phase of a connection.
type transmission struct {
	server   *Server
	export   *Export
	contexts []MetaContext
	in       io.Reader
	out      replier

	// connected ends when the client has hung up. Its reads end with it, so that they do not keep the backend from others.
	connected context.Context

	jobs     chan func(context.Context)
	payloads chan struct{} // has a token for each piece of a write that is in memory
	lastRun  *readRun      // the next read may join it
}

// run serves requests until the client disconnects. It completes the changes that it has read.
func (t *transmission) run(ctx context.Context) error {
	t.jobs = make(chan func(context.Context), maxQueued)
	t.payloads = make(chan struct{}, workers+1)
	var hangUp context.CancelFunc
	t.connected, hangUp = context.WithCancel(ctx)
	defer hangUp()
	var working sync.WaitGroup
	defer working.Wait()
	defer close(t.jobs)
	for range workers {
		working.Go(func() {
			for job := range t.jobs {
				job(ctx)
			}
		})
	}
	err := t.receive()
	if err != nil {
		hangUp()
	}
	return err
}

// receive reads requests. It returns nil at NBD_CMD_DISC, after which the client may still wait for replies.
func (t *transmission) receive() error {
	var header [requestSize]byte
	for {
		if _, err := io.ReadFull(t.in, header[:]); err != nil {
			return err
		}
		if magic := order.Uint32(header[:]); magic != magicRequest {
			return violationf("a request begins with %#x", magic)
		}
		r := request{
			flags:   order.Uint16(header[4:]),
			command: order.Uint16(header[6:]),
			cookie:  order.Uint64(header[8:]),
			offset:  order.Uint64(header[16:]),
			length:  order.Uint32(header[24:]),
		}
		if r.command == cmdDisconnect {
			return nil
		}
		if err := t.dispatch(r); err != nil {
			return err
		}
	}
}

// dispatch hands a request to the workers, and reads its payload.
func (t *transmission) dispatch(r request) error {
	if code, why := t.check(r); code != 0 {
		if _, known := commands[r.command]; known {
			t.report(r, errors.New(why))
		}
		t.jobs <- func(context.Context) { t.out.fail(r, code, why) }
		if r.command == cmdWrite {
			return discard(t.in, r.length)
		}
		return nil
	}
	switch r.command {
	case cmdRead:
		t.queueRead(r)
	case cmdWrite:
		return t.queueWrite(r)
	case cmdBlockStatus:
		t.jobs <- func(context.Context) { t.blockStatus(t.connected, r) }
	case cmdFlush:
		t.jobs <- func(ctx context.Context) { t.finishChange(ctx, r, nil) }
	case cmdTrim, cmdWriteZeroes:
		t.jobs <- func(ctx context.Context) {
			t.finishChange(ctx, r, t.export.Writer.Zero(ctx, r.offset, uint64(r.length), r.flags&cmdFlagNoHole == 0))
		}
	}
	return nil
}

// commands has the supported commands with the flags that each may have. The protocol allows FUA on any.
var commands = map[uint16]struct {
	flags   uint16
	changes bool
}{
	cmdRead:        {cmdFlagFUA, false},
	cmdBlockStatus: {cmdFlagFUA | cmdFlagReqOne, false},
	cmdWrite:       {cmdFlagFUA, true},
	cmdFlush:       {cmdFlagFUA, true},
	cmdTrim:        {cmdFlagFUA, true},
	cmdWriteZeroes: {cmdFlagFUA | cmdFlagNoHole, true},
}

// check returns why a request is refused, or 0.
func (t *transmission) check(r request) (errno, string) {
	e, length := t.export, uint64(r.length)
	command, known := commands[r.command]
	switch {
	case !known:
		return errnoInvalid, fmt.Sprintf("command %d is not supported", r.command)
	case r.flags&^command.flags != 0:
		return errnoInvalid, fmt.Sprintf("command %d does not take the flags %#x", r.command, r.flags)
	case command.changes && e.Writer == nil:
		return errnoPerm, "the export is read-only"
	case r.command == cmdFlush:
		return 0, ""
	case r.command == cmdBlockStatus && len(t.contexts) == 0:
		return errnoInvalid, "no metadata context is selected"
	case length == 0:
		return errnoInvalid, "the length is 0"
	case length > maxPayload && (r.command == cmdRead || r.command == cmdWrite):
		return errnoInvalid, fmt.Sprintf("the length is %d, and the limit is %d", length, maxPayload)
	case r.offset > e.Size || length > e.Size-r.offset:
		code := errnoInvalid
		if r.command == cmdWrite || r.command == cmdWriteZeroes {
			code = errnoNoSpace
		}
		return code, fmt.Sprintf("%d bytes at %d exceed the export, which has %d", length, r.offset, e.Size)
	case (r.offset|length)%uint64(e.minBlock()) != 0:
		return errnoInvalid, fmt.Sprintf("%d bytes at %d are not whole blocks of %d", length, r.offset, e.minBlock())
	}
	return 0, ""
}

func (t *transmission) report(r request, err error) {
	t.server.Failed(fmt.Errorf("%s: %d bytes at %d: %w", t.export.Name, r.length, r.offset, err))
}

// fail answers a request with a backend's error. A read that the end of ctx has cut short is no failure, since nobody
// waits for it. A change is one: its data is lost.
func (t *transmission) fail(ctx context.Context, r request, err error) {
	if ctx.Err() == nil || commands[r.command].changes {
		t.report(r, err)
	}
	code := errnoIO
	if errors.Is(err, ErrNoSpace) {
		code = errnoNoSpace
	}
	t.out.fail(r, code, err.Error())
}
