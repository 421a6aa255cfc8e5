package vswitch

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

func TestPortOfAVMThatMovesHere(t *testing.T) {
	l := newLAN(t, Config{})
	c := newCard(true)
	l.AddUplink(c)
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	moving, toMoving := l.plug(PortConfig{MAC: mac(2), Down: true})
	c.Take()
	changes := 0
	moving.OnChange(func() { changes++ })

	c.arrive(hello(mac(2), ether.Broadcast)) // it runs elsewhere still
	send(a, hello(mac(1), mac(2)))
	require.Len(t, c.Take(), 1)
	send(moving, hello(mac(2), mac(1)))
	require.EqualValues(t, 1, moving.Stats().Sent.Drops[NoReceiver])
	require.Empty(t, toMoving.Take())

	require.NoError(t, moving.SetUp(true))
	require.True(t, moving.Up())
	require.Equal(t, reverseRequest(mac(2)), c.Take()[0].Data)
	send(a, hello(mac(1), mac(2)))
	require.Len(t, toMoving.Take(), 1)

	_, err := l.Add(PortConfig{Name: "double", MAC: mac(2)})
	require.ErrorContains(t, err, "take that one down first")
	require.NoError(t, moving.Close())
	require.NoError(t, moving.Close())
	require.False(t, moving.Up())
	require.Equal(t, 2, changes)
	_, err = l.Add(PortConfig{MAC: mac(2)})
	require.NoError(t, err)
}

// A sender may still be on its way when its port goes.
func TestNothingIsLearnedForAPortThatIsGone(t *testing.T) {
	l := newLAN(t, Config{})
	p, _ := l.plug(PortConfig{})
	require.NoError(t, p.Close())
	l.forward(p, p.policy.Load(), &p.sent, []ether.Frame{nettest.Frame(hello(mac(1), mac(2)))})
	require.Nil(t, l.table.find(keyOf(0, mac(1))))
}

// slow holds senders until it is told to go on.
type slow struct {
	nettest.Sink
	entered, goOn chan struct{}
	left          atomic.Bool
}

func (s *slow) Send(batch []ether.Frame) int {
	close(s.entered)
	<-s.goOn
	s.left.Store(true)
	return len(batch)
}

func TestConnectWaitsForSenders(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	b, _ := l.plug(PortConfig{MAC: mac(2)})
	s := &slow{Takes: nettest.All, entered: make(chan struct{}), goOn: make(chan struct{})}
	b.Connect(s)
	var both sync.WaitGroup
	both.Go(func() { send(a, hello(mac(1), mac(2))) })
	<-s.entered
	both.Go(func() {
		b.Connect(nil)
		if !s.left.Load() {
			t.Error("Connect returned while a sender was inside")
		}
	})
	for b.outlet.Load() != nil {
		send(a, hello(mac(1), mac(1))) // others are not held up
	}
	close(s.goOn)
	both.Wait()
}

type faulty struct{ nettest.Sink }

func (*faulty) Send([]ether.Frame) int { panic("broken ring") }

func TestPanicOfAReceiver(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	var reasons []any
	b, _ := l.plug(PortConfig{MAC: mac(2), Failed: func(reason any, stack []byte) {
		require.Contains(t, string(stack), "faulty")
		reasons = append(reasons, reason)
	}})
	b.Connect(&faulty{nettest.Sink{Takes: nettest.All}})
	send(a, hello(mac(1), mac(2)), hello(mac(1), mac(2)))
	require.Equal(t, []any{"broken ring"}, reasons, "once")
	require.EqualValues(t, 2, b.Stats().Received.Drops[NoRoom])
	b.Connect(nil)
}
