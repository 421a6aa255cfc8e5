package main

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/internal/wait"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/testkit/tier"
)

const (
	cableRate   = 2 << 20 // bytes a second
	queueFrames = 64
	cableTick   = 2 * time.Millisecond
)

// slowQueue is one direction of a cable, with the bounded queues in front of it.
type slowQueue struct {
	// admit returns the queue for a frame, 0 being sent first, and how long that may be.
	admit   func(f *ether.Frame, data []byte) (queue, limit int)
	to      atomic.Pointer[ether.Port]
	dropped atomic.Int64

	mu     sync.Mutex
	queues [2][][]byte
}

func (q *slowQueue) Features() ether.Features { return ether.Features{MTU: 1500} }

func (q *slowQueue) Send(batch []ether.Frame) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range batch {
		data := slices.Concat(batch[i].Pieces...)
		if n, limit := q.admit(&batch[i], data); len(q.queues[n]) < limit {
			q.queues[n] = append(q.queues[n], data)
		} else {
			q.dropped.Add(1)
		}
	}
	return len(batch)
}

func (q *slowQueue) next() (frame []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, waiting := range q.queues {
		if len(waiting) > 0 {
			q.queues[i] = waiting[1:]
			return waiting[0]
		}
	}
	return nil
}

func (q *slowQueue) run(ctx context.Context) {
	for credit := 0; wait.Sleep(ctx, cableTick); {
		for credit = min(credit, 0) + cableRate/int(time.Second/cableTick); credit > 0; {
			frame := q.next()
			if frame == nil {
				break
			}
			credit -= len(frame)
			if to := q.to.Load(); to != nil && *to != nil {
				(*to).Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
			}
		}
	}
}

// slowNIC has a transmit ring whose last eighth is for frames with Priority, as the drivers have it. Its switch port
// has a queue of its own for the 802.1p priorities 6 and 7, as switches that trust them have.
type slowNIC struct {
	ether.Link // the switch port
	out, in    slowQueue
}

func newSlowNIC(ctx context.Context, port ether.Link) *slowNIC {
	c := &slowNIC{Link: port}
	c.out.admit = func(f *ether.Frame, _ []byte) (int, int) {
		if f.Priority {
			return 0, queueFrames
		}
		return 0, queueFrames * 7 / 8
	}
	c.in.admit = func(_ *ether.Frame, data []byte) (int, int) {
		if data[12] == 0x81 && data[14]>>5 >= 6 {
			return 0, queueFrames
		}
		return 1, queueFrames
	}
	c.out.to.Store(new(ether.Port(port)))
	port.Connect(&c.in)
	go c.out.run(ctx)
	go c.in.run(ctx)
	return c
}

func (c *slowNIC) Features() ether.Features     { return c.out.Features() }
func (c *slowNIC) Send(batch []ether.Frame) int { return c.out.Send(batch) }
func (c *slowNIC) Connect(to ether.Port)        { c.in.to.Store(&to) }

// TestSaturatedLinksKeepTheLeases: each node has one slow cable for all its networks. A guest on each floods its
// VLAN, and two nodes send to the first as storage and migration do, so both directions of all cables overflow.
func TestSaturatedLinksKeepTheLeases(t *testing.T) {
	tier.Long(t) // netstack does not run on a fake clock
	l, ctx := newWiredLAN(t), t.Context()
	l.lanKeys = ", roles: [management]"
	const networks = `, {name: beat, on: lan, vlan: 20, addresses: 10.0.20.ID/24, roles: [heartbeat]}` +
		`, {name: san, on: lan, vlan: 30, addresses: 10.0.30.ID/24, roles: [storage, migration]}`
	var nics []*slowNIC
	var configs []client.Config
	for _, name := range []string{"a", "b", "c"} {
		nic := newSlowNIC(ctx, l.port(vswitch.PortConfig{Tagged: []uint16{20, 30, 40}}))
		nics, configs = append(nics, nic), append(configs, l.addOn(name, nic, networks))
	}
	l.form(configs...)

	sink, err := l.nodes[0].Networks.Listen(bundle.RoleStorage, 3260)
	require.NoError(t, err)
	defer sink.Close()
	go func() {
		for c, err := sink.Accept(); err == nil; c, err = sink.Accept() {
			go io.Copy(io.Discard, c)
		}
	}()
	for _, n := range l.nodes[1:] {
		for _, role := range []bundle.Role{bundle.RoleStorage, bundle.RoleMigration} {
			c, err := n.Networks.Dial(ctx, role, "tcp", "10.0.30.1:3260")
			require.NoError(t, err)
			defer c.Close()
			go func() {
				for data, err := make([]byte, 64<<10), error(nil); err == nil; _, err = c.Write(data) {
				}
			}()
		}
	}
	for i, n := range l.nodes {
		mac := ether.MAC{2, 0, 0, 0, 40, byte(i)}
		guest, err := n.Networks.Find("lan").Add(vswitch.PortConfig{Name: "guest", MAC: mac, VLAN: 40})
		require.NoError(t, err)
		frame := slices.Concat([]byte{0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF}, mac[:], []byte{0x88, 0xB6}, make([]byte, 500))
		go func() {
			for wait.Sleep(ctx, cableTick/2) {
				guest.Send(slices.Repeat([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}}, queueFrames))
			}
		}()
	}

	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) { // five leases
		for i, m := range l.members {
			leased, err := member.Read(m, func(v agent.View) bool { return v.Leased })
			require.NoError(t, err)
			require.True(t, leased, "node %d has lost its lease, %v before the end", i+1, time.Until(end))
		}
	}
	for _, nic := range nics {
		require.Greater(t, min(nic.in.dropped.Load(), nic.out.dropped.Load()), int64(1000))
	}
}
