package vswitch

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// counting is a receiver that must not be called after its time.
type counting struct {
	t    *testing.T
	mu   sync.RWMutex
	over bool
}

func (c *counting) Features() ether.Features { return ether.Features{MTU: 1500} }

func (c *counting) Send(batch []ether.Frame) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.over {
		c.t.Error("a frame after Close")
	}
	for _, f := range batch {
		if len(f.Pieces[0]) < 14 {
			c.t.Error("a frame without its header")
		}
	}
	return len(batch)
}

func (c *counting) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
}

// Ports come and go, links fail and addresses move while others send.
func TestChangesWhileOthersSend(t *testing.T) {
	s, err := New(Config{})
	require.NoError(t, err)
	cards := [2]*card{newCard(true), newCard(true)}
	uplinks := [2]*Uplink{s.AddUplink(cards[0]), s.AddUplink(cards[1])}
	var senders, changes sync.WaitGroup
	stop := make(chan struct{})
	for n := range byte(3) {
		p, err := s.Add(PortConfig{}) // all of them send from all addresses
		require.NoError(t, err)
		p.Connect(&counting{t: t})
		senders.Go(func() {
			for i := byte(0); ; i++ {
				select {
				case <-stop:
					return
				default:
					send(p, hello(mac(i%8), mac(i%5+n)), hello(mac(i%8), ether.Broadcast))
				}
			}
		})
	}
	changes.Go(func() {
		for i := range 200 {
			p, err := s.Add(PortConfig{MAC: mac(byte(i % 8))})
			if err != nil {
				t.Error(err)
				return
			}
			to := &counting{t: t}
			p.Connect(to)
			send(p, hello(mac(byte(i%8)), mac(3)))
			if err := p.Close(); err != nil {
				t.Error(err)
			}
			to.end()
		}
	})
	changes.Go(func() {
		for i := range 200 {
			cards[i%2].set(i%4 < 2)
			s.SetUses(map[*Uplink]Use{uplinks[i%2]: Use(i / 8 % 4)})
			cards[i%2].arrive(hello(mac(100), ether.Broadcast))
			cards[i%2].Take()
		}
	})
	changes.Wait()
	close(stop)
	senders.Wait()

	for _, p := range s.Ports() {
		var known int64
		s.table.remove(func(e *entry) bool {
			if e.port.Load() == p {
				known++
			}
			return false
		})
		require.Equal(t, known, p.learned.Load(), "the count of learned addresses")
	}
	require.Len(t, s.Ports(), 3)
}
