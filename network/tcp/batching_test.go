package tcp

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// TestRequestCarriesTheAcknowledgement: the reply of 4 KiB to each request costs no frame in return.
func TestRequestCarriesTheAcknowledgement(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		rest(time.Second)
		go func() {
			for request := make([]byte, 48); ; {
				if _, err := io.ReadFull(b, request); err != nil {
					return
				}
				_, _ = b.Write(make([]byte, 4096+48))
			}
		}()
		var batch []ether.Frame
		p.wires[1].deliver = func(frame []byte) { // as a NIC does
			if batch = append(batch, nettest.Frame(frame)); len(batch) == 3 {
				p.hosts[0].Input(batch, nil)
				batch = nil
			}
		}
		before := p.wires[0].frames
		for range 100 {
			_, _ = a.Write(make([]byte, 48))
			_, err := io.ReadFull(a, make([]byte, 4096+48))
			require.NoError(t, err)
		}
		require.Less(t, p.wires[0].frames-before, 110, "requests, and a few window updates")
		p.wires[1].deliver = func(frame []byte) { p.give(0, frame) }
	})
}

// counting is a link that counts frames before they are cut.
type counting struct {
	ether.Port
	frames *int
}

func (c counting) Send(frames []ether.Frame) int {
	*c.frames += len(frames)
	return c.Port.Send(frames)
}

func TestCork(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		arrived := make(chan error)
		receive := func(n int64) {
			_, err := io.CopyN(io.Discard, b, n)
			arrived <- err
		}
		go receive(1 << 20)
		a.Cork(true)
		for _, n := range []int{47 << 10, 40 << 10, 937 << 10} {
			_, _ = a.Write(make([]byte, n))
		}
		a.Cork(false)
		require.NoError(t, <-arrived)
		rest(time.Second)

		frames := 0
		p.hosts[0].config.Link = counting{p.wires[0], &frames}
		go receive(30_000)
		a.Cork(true)
		for range 3 {
			_, _ = a.Write(make([]byte, 10_000))
		}
		a.Cork(false)
		require.NoError(t, <-arrived)
		require.Equal(t, 1, frames)
	})
}

// The sizes make the send buffer wrap and grow.
func TestFillProducesTheStreamInTheSendBuffer(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		arrived := make(chan []byte)
		go func() {
			all, _ := io.ReadAll(b)
			arrived <- all
		}()
		var want []byte
		source, total := rand.NewChaCha8([32]byte{}), 0
		for _, n := range []int{1, 50_000, 50_000, 3 << 20, 7} {
			require.NoError(t, a.Fill(n, func(room []byte) {
				_, _ = source.Read(room)
				want = append(want, room...)
			}))
			total += n
		}
		require.NoError(t, a.CloseWrite())
		require.Equal(t, total, len(want))
		require.True(t, bytes.Equal(want, <-arrived))
		require.Error(t, a.Fill(1, func([]byte) { t.Error("filled after the FIN") }))
	})
}

// TestDelayedAcknowledgementIsNoLoss: a short message that gets no reply is sent once.
func TestDelayedAcknowledgementIsNoLoss(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, _ := p.connect()
		rest(time.Second)
		var batch []ether.Frame
		deliver := p.wires[0].deliver
		p.wires[0].deliver = func(frame []byte) { // as a NIC does
			if batch = append(batch, nettest.Frame(frame)); len(batch) == 3 {
				p.hosts[1].Input(batch, nil)
			}
		}
		_, _ = a.Write(make([]byte, 4096))
		rest(time.Second)
		p.wires[0].deliver = deliver
		require.Zero(t, p.hosts[0].Stats().Retransmitted)
	})
}
