package migrate

import (
	"context"
	"fmt"

	"ringo/memory"
)

// confirmEvery is the number of bytes of a part after which the source waits for an answer. So it learns soon if the
// destination has failed, and why.
const confirmEvery = 64 << 20

// Sink takes the ranges of a part.
type Sink = interface {
	Write(at uint64, p []byte) error
	Zero(at, n uint64) error
}

// Part sends data that does not change during the migration, such as a snapshot. Hello.Manifest tells the
// destination what the parts are.
type Part func(context.Context, Sink) error

// NextPart receives the next part into a sink.
type NextPart func(Sink) error

// sendParts sends all parts. The destination answers before each, and after the last one as it does to a Hello
// without any.
func sendParts(ctx context.Context, l *stream, a answer, o *Options) (_ answer, err error) {
	l.throttle = newThrottle(ctx, o)
	defer func() { l.throttle = nil }()
	for _, send := range o.Parts {
		l.compressor.beginRound()
		s := &partSender{stream: l}
		if err := send(ctx, s); err != nil {
			return a, err
		}
		if a, err = s.confirm(1); err != nil {
			return a, err
		}
	}
	return a, nil
}

type partSender struct {
	stream      *stream
	unconfirmed int
}

func (s *partSender) confirm(last byte) (answer, error) {
	s.unconfirmed = 0
	if err := s.stream.sendNow(kindPart, []byte{last}); err != nil {
		return answer{}, err
	}
	return s.stream.expectOK()
}

func (s *partSender) Write(at uint64, p []byte) error {
	err := s.stream.Disk(0, at, p)
	s.unconfirmed += len(p)
	if err == nil && s.unconfirmed >= confirmEvery {
		_, err = s.confirm(0)
	}
	return err
}

func (s *partSender) Zero(at, n uint64) error {
	if err := s.stream.send(kindZeroDisk, encodeUint(0, 4), encodeUint(at, 8), encodeUint(n, 8)); err != nil {
		return err
	}
	return s.stream.flushIfDue()
}

// partReceiver returns the NextPart of a connection. Unless the connection breaks, each call returns at a point where
// the source waits for an answer.
func (l *stream) partReceiver(ready answer) NextPart {
	var in contentReader
	return func(to Sink) error {
		if in.message == nil {
			if err := l.charge(contentCost, "the VM's volumes"); err != nil {
				return err
			}
		}
		for c := (&partContent{to: to}); ; {
			if err := l.sendJSON(kindAnswer, ready); err != nil {
				return err
			}
			switch k, p, err := in.receive(l, c); {
			case err != nil:
				return err
			case k != kindPart || len(p) != 1:
				return fmt.Errorf("%w: %q in the middle of a part", ErrProtocol, k)
			case c.err != nil || p[0] == 1:
				return c.err
			}
		}
	}
}

// partContent adapts a Sink to hv.Content. After an error it discards the content, so that the source can be told of
// the error.
type partContent struct {
	to  Sink
	err error
}

func (c *partContent) Memory(memory.GPA, []byte) error     { return ErrProtocol }
func (c *partContent) ZeroMemory(memory.GPA, uint64) error { return ErrProtocol }

func (c *partContent) Disk(_ int, at uint64, p []byte) error {
	if c.err == nil {
		c.err = c.to.Write(at, p)
	}
	return nil
}

func (c *partContent) ZeroDisk(_ int, at, n uint64) error {
	if c.err == nil {
		c.err = c.to.Zero(at, n)
	}
	return nil
}
