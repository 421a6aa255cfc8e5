package iscsi

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// proxy lies between an initiator and its target. Like a network it buffers what the initiator
// sends, and may deliver that after the initiator has given the connection up.
type proxy struct {
	dial  Dial
	gate  atomic.Pointer[chan struct{}] // while it is set and open, nothing is delivered or dialled
	held  atomic.Int64                  // bytes that have arrived since hold
	links sync.WaitGroup                // the connections to the target
}

// hold withholds all that is sent until release. No connection is made any more.
func (p *proxy) hold() (release func()) {
	gate := make(chan struct{})
	p.gate.Store(&gate)
	return sync.OnceFunc(func() { close(gate) })
}

func (p *proxy) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if p.gate.Load() != nil {
		return nil, net.ErrClosed
	}
	target, err := p.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	initiator, near := net.Pipe()
	sent := make(chan []byte, 1024)
	go func() {
		defer close(sent)
		for b := make([]byte, 64<<10); ; {
			n, err := near.Read(b)
			if err != nil {
				return
			}
			if p.gate.Load() != nil {
				p.held.Add(int64(n))
			}
			sent <- append([]byte(nil), b[:n]...)
		}
	}()
	p.links.Go(func() {
		for b := range sent {
			if gate := p.gate.Load(); gate != nil {
				<-*gate
			}
			_, _ = target.Write(b)
		}
		if p.gate.Load() != nil {
			time.Sleep(time.Second) // a target drops the commands of a closed connection
		}
		_ = target.Close()
	})
	go func() {
		_, _ = io.Copy(near, target)
		_ = near.Close()
		_, _ = io.Copy(io.Discard, target)
	}()
	return initiator, nil
}
