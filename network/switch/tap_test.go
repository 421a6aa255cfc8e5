package vswitch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

type countingTap struct{ frames, unplugged int }

func (c *countingTap) See(batch []ether.Frame) { c.frames += len(batch) }
func (c *countingTap) Unplugged()              { c.unplugged++ }

func TestTapsSeeTheirCableInBothDirections(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	card := newCard(true)
	u := l.AddUplink(card)
	var onPort, onUplink, removed countingTap
	a.AddTap(&onPort)
	a.AddTap(&removed)()
	u.AddTap(&onUplink)

	send(a, hello(mac(1), mac(50)))
	card.arrive(hello(mac(50), mac(1)))
	send(a, hello(mac(9), mac(50))) // the switch drops a forged source
	require.NoError(t, a.Close())
	u.Remove()
	require.Equal(t, []countingTap{{3, 1}, {2, 1}, {}}, []countingTap{onPort, onUplink, removed})
}
