package probe

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/internal/locked"
	"ringo/internal/wait"
	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	// typeExperimental is IEEE 802's first EtherType for local use, which guests ignore.
	typeExperimental = 0x88B5
	beaconInterval   = 200 * time.Millisecond
)

// Beacon is one node's part in a test of a VLAN, which all nodes run at the same time.
type Beacon struct {
	// Secret is new for each test and VLAN. A guest does not know it, so it can neither forge a beacon nor
	// tell who sends one.
	Secret string
	Self   string
	Peers  []string
	MAC    ether.MAC
	MTU    int
}

// Heard says whether a peer's small beacons have arrived, and whether its full-sized ones have.
type Heard struct{ Small, Full bool }

type token = [sha256.Size]byte

func (b *Beacon) token(node string, full bool) token {
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %v", b.Secret, node, full))
}

// Run broadcasts small beacons, and some that fill the MTU, until ctx ends. It returns what it has heard.
func (b *Beacon) Run(ctx context.Context, link ether.Link) map[string]Heard {
	l := &listener{mtu: b.MTU, senders: map[token]sender{}, heard: map[string]Heard{}}
	for _, peer := range b.Peers {
		l.senders[b.token(peer, false)], l.senders[b.token(peer, true)] = sender{peer, false}, sender{peer, true}
	}
	link.Connect(l)
	defer link.Connect(nil)
	small, full := b.token(b.Self, false), b.token(b.Self, true)
	frames := [][]byte{
		frameOf(broadcast, b.MAC, typeExperimental, small[:]),
		frameOf(broadcast, b.MAC, typeExperimental, full[:], make([]byte, b.MTU-len(full))),
	}
	for ok := true; ok; ok = wait.Sleep(ctx, beaconInterval) {
		for _, f := range frames {
			link.Send([]ether.Frame{{Pieces: [][]byte{slices.Clone(f)}, Len: len(f)}})
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.heard)
}

type sender struct {
	node string
	full bool
}

// listener is the port that receives beacons.
type listener struct {
	mtu     int
	senders map[token]sender

	mu    sync.Mutex
	heard map[string]Heard
}

// Features implements ether.Port.
func (l *listener) Features() ether.Features { return ether.Features{MTU: l.mtu} }

// Send implements ether.Port.
func (l *listener) Send(frames []ether.Frame) int {
	for i := range frames {
		var head [packet.HeaderSize + sha256.Size]byte
		rest := head[:]
		for _, piece := range frames[i].Pieces {
			rest = rest[copy(rest, piece):]
		}
		if s, ok := l.senders[token(head[packet.HeaderSize:])]; ok {
			locked.Do(&l.mu, func() {
				was := l.heard[s.node]
				l.heard[s.node] = Heard{Small: was.Small || !s.full, Full: was.Full || s.full}
			})
		}
	}
	return len(frames)
}
