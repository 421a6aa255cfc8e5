package lldp

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringo/network/ether"
)

const (
	// every is the time between two frames, and holds how long the other end may
	// believe the last one: it may miss three.
	every = 30 * time.Second
	holds = 4*every + time.Second
	// soon is how long a neighbour waits that was not there before.
	soon = time.Second
	// most is how many neighbours a cable has at most. It is one, unless something
	// between here and there passes on what it should keep.
	most = 8
	// largest is the longest frame that is read.
	largest = 1514
)

// Config is what an agent needs of its card.
type Config struct {
	MAC  ether.MAC          // the card's
	Self func() *Self       // asked before each frame; nil: say nothing, and only listen
	Send func(frame []byte) // puts a frame on the cable
}

// Agent speaks LLDP at one card.
type Agent struct {
	config  Config
	arrived chan []byte

	mu         sync.Mutex
	neighbours []known
}

type known struct {
	Neighbour
	until time.Time
}

// New makes an agent, which does nothing before Run.
func New(c Config) *Agent { return &Agent{config: c, arrived: make(chan []byte, most)} }

// Receive takes a frame from the cable, and ignores it unless it is LLDP. It never waits: frames that come too fast are
// dropped.
func (a *Agent) Receive(f *ether.Frame) {
	if f.Len > largest {
		return
	}
	select {
	case a.arrived <- slices.Concat(f.Pieces...):
	default:
	}
}

// Run speaks and listens until ctx is done, and then takes back what it has said.
func (a *Agent) Run(ctx context.Context) {
	defer a.say(0)
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
			a.say(holds)
			next.Reset(every)
		case frame := <-a.arrived:
			if n, err := parse(frame); err == nil && a.learn(n) {
				next.Reset(soon)
			}
		}
	}
}

func (a *Agent) say(ttl time.Duration) {
	if s := a.config.Self(); s != nil {
		a.config.Send(s.frame(a.config.MAC, ttl))
	}
}

// learn keeps what a neighbour says, and reports whether he is new.
func (a *Agent) learn(n Neighbour) (isNew bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forget()
	i := slices.IndexFunc(a.neighbours, func(k known) bool { return k.Chassis == n.Chassis && k.Port == n.Port })
	switch {
	case n.ttl == 0 && i >= 0:
		a.neighbours = slices.Delete(a.neighbours, i, i+1)
	case n.ttl == 0 || i < 0 && len(a.neighbours) == most:
	case i >= 0:
		a.neighbours[i] = known{n, time.Now().Add(n.ttl)}
	default:
		a.neighbours = append(a.neighbours, known{n, time.Now().Add(n.ttl)})
		return true
	}
	return false
}

// forget drops those who have been silent for too long. The lock is held.
func (a *Agent) forget() {
	a.neighbours = slices.DeleteFunc(a.neighbours, func(k known) bool { return !time.Now().Before(k.until) })
}

// Neighbours returns the neighbours whose announcements have not expired.
func (a *Agent) Neighbours() (all []Neighbour) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forget()
	for _, k := range a.neighbours {
		all = append(all, k.Neighbour)
	}
	return all
}
