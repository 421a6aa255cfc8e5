package tcp

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestScoreboardIsSmallerThanItsBuffer: no account has it, and each acknowledgement may walk through it.
func TestScoreboardIsSmallerThanItsBuffer(t *testing.T) {
	const size = 10_000
	for name, fill := range map[string]func(*pair, *Conn){
		"tiny SACK blocks": func(p *pair, b *Conn) {
			_, _ = b.Write(make([]byte, size))
			for at := uint32(1); at < size; at += 2 {
				s := next(b)
				s.options = be.AppendUint32(be.AppendUint32([]byte{optionSACK, 10}, s.ack+at), s.ack+at+1)
				p.give(1, s.frame())
			}
		},
		"tiny writes": func(_ *pair, b *Conn) {
			for range size {
				_, _ = b.Write([]byte{1})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onPair(t, lan, func(t *testing.T, p *pair) {
				_, b := p.connect()
				p.wires[1].set(faults{lose: 1})
				fill(p, b)
				rest(time.Millisecond)
				require.Less(t, cap(b.snd.flight.all)*int(reflect.TypeFor[burst]().Size()), sendBuffer)
			})
		})
	}
}
