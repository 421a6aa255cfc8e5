package net_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/virtio"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/virtiotest"
)

// forwarder is a driver that notifies for each frame, if the device wants that.
type forwarder struct {
	card
	frames [][]byte
	kicks  int
}

func newForwarder(t virtiotest.T, features uint64) *forwarder {
	g, link := virtiotest.New(t), &end{takes: everything}
	d, err := net.New(g.Host(), net.Config{Name: "net0", Link: link, MAC: addresses[0], Pairs: 1, Coalesce: true})
	if err != nil {
		t.Fatalf("%v", err)
	}
	f := &forwarder{Driver: g.Plug(4, d), device: d, link: link}
	f.Start(features, 64)
	return f
}

func (f *forwarder) forward(count int) {
	for range count {
		for used := true; used; {
			_, _, used = f.Queues[1].Used()
		}
		next := frame(addresses[1], addresses[0], strings.Repeat("x", len(f.frames)%50))
		f.frames = append(f.frames, next)
		f.send(1, nil, next)
		if f.Queues[1].Kick() {
			f.kicks++
		}
	}
}

func TestBusyDriverNotifiesForBatches(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		f := newForwarder(t, features)
		f.forward(200)
		if features&virtio.FeatureEvent != 0 {
			require.Less(t, f.kicks, 30)
		}
		require.Greater(t, len(f.link.sent), 200-16)
	})
}

func TestCoalescedFramesLeaveAtHaltOrTimeout(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		rapid.Check(t, func(t *rapid.T) {
			f := newForwarder(t, features)
			for range 6 {
				f.forward(rapid.IntRange(1, 40).Draw(t, "frames"))
				if rapid.Bool().Draw(t, "halt") {
					net.Halted(f.device, 0)
					require.Equal(t, f.frames, f.link.sent)
					f.forward(2) // the first ones do not wait
				} else {
					f.Clock.Advance(time.Millisecond)
				}
				require.Equal(t, f.frames, f.link.sent)
			}
		})
	})
}
