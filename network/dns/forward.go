package dns

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"
)

const (
	maxUpstreams = 3               // how many servers one query tries
	answerTime   = 3 * time.Second // how long each of them may take
)

var errMessage = errors.New("not the expected DNS message")

// Upstream is a name server of the node.
type Upstream struct {
	Address netip.AddrPort
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
}

// forward sends a query to the upstream servers, by "udp" or "tcp". It begins with the server that has answered last.
// A server's own failure reaches the guest only if no other server does better, since the guest knows no other.
func (s *Server) forward(ctx context.Context, network string, q *query) []byte {
	list, first := s.Upstreams(), int(s.preferred.Load())
	q.limitSize()
	var failure []byte
	for i := range min(len(list), maxUpstreams) {
		at := (first + i) % len(list)
		answer, err := list[at].ask(ctx, network, q)
		if err != nil {
			continue
		}
		copy(answer, q.message[:2])
		if c := codeOf(answer); c == serverFailure || c == refused || c == notImplemented {
			failure = answer
			continue
		}
		s.preferred.Store(uint32(at))
		return answer
	}
	if failure != nil {
		return failure
	}
	s.counts.failed.Add(1)
	return q.answer(serverFailure, 0)
}

// ask sends a query from a new port and with a new ID, so that an answer is hard to forge.
func (u *Upstream) ask(ctx context.Context, network string, q *query) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	c, err := u.Dial(ctx, network, u.Address.String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { abort(c) })
	message, id := slices.Clone(q.message), uint16(rand.Uint32())
	be.PutUint16(message, id)
	if network == "tcp" {
		message = framed(message)
	}
	if _, err := c.Write(message); err != nil {
		return nil, err
	}
	if network == "tcp" {
		answer, err := readFramed(c, 0xFFFF)
		if err == nil && !q.isAnsweredBy(answer, id) {
			err = errMessage
		}
		return answer, err
	}
	for b := make([]byte, 1500); ; {
		if n, err := c.Read(b); err != nil || q.isAnsweredBy(b[:n], id) {
			return b[:n], err
		}
	}
}

// framed puts the length before a message, as TCP needs.
func framed(message []byte) []byte {
	return append(be.AppendUint16(nil, uint16(len(message))), message...)
}

func readFramed(c net.Conn, limit int) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, err
	}
	if int(be.Uint16(size[:])) > limit {
		return nil, errMessage
	}
	b := make([]byte, be.Uint16(size[:]))
	_, err := io.ReadFull(c, b)
	return b, err
}
