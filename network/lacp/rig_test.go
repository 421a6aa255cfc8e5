package lacp

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// The bits of Actor_State, from the standard.
const (
	bitActive, bitFast, bitAggregate, bitSync, bitCollect, bitDistribute, bitDefaulted, bitExpired = 1, 2, 4, 8, 16, 32, 64, 128

	willing = bitActive | bitAggregate
	working = willing | bitSync | bitCollect | bitDistribute
)

func unhex(text string) []byte {
	b, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		panic(err)
	}
	return b
}

// end is the 15 bytes of one end in an LACPDU, of the system 02:00:00:00:00:system.
func end(system byte, key, port int, state byte) []byte {
	return unhex(fmt.Sprintf("8000 0200000000%02x %04x 00ff %04x %02x", system, key, port, state))
}

// lacpdu lays a frame out as the standard's figure does.
func lacpdu(actor, partner []byte) []byte {
	return append(unhex(fmt.Sprintf("0180c2000002 020000000099 8809 01 01  0114 %x 000000  0214 %x 000000  0310 0000", actor, partner)),
		make([]byte, 12+2+50)...)
}

func marker(kind byte) []byte {
	return append(unhex(fmt.Sprintf("0180c2000002 020000000099 8809 02 01  %02x10 0007 020000000055 deadbeef 0000  0000", kind)), make([]byte, 90)...)
}

// wire is a link, with the port of a switch at its other end.
type wire struct {
	mu      sync.Mutex // protects the fields below
	down    bool
	partner []byte   // what the switch says of itself; nil: it is silent
	sent    [][]byte // by the actor, since take
	view    []byte   // the actor as it has last described itself
}

// rig is an actor in a synctest bubble. Its partners send an LACPDU each second.
type rig struct {
	*Group
	t     *testing.T
	wires []*wire
}

func inRig(t *testing.T, fast bool, links []Link, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t}
		for i := range links {
			w := &wire{view: make([]byte, 15)}
			r.wires = append(r.wires, w)
			links[i].MAC = ether.MAC{2, 0, 0, 0, 1, byte(i)}
			links[i].Up = func() bool {
				w.mu.Lock()
				defer w.mu.Unlock()
				return !w.down
			}
			links[i].Send = func(frame []byte) {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.sent = append(w.sent, frame)
				if frame[14] == 1 {
					w.view = frame[18:33]
					if Flags(frame[32]) != r.Status()[i].Actor.Flags {
						t.Error("the partner hears of a state before the data path has it")
					}
				}
			}
		}
		r.Group = New(Config{System: ether.MAC{2, 0, 0, 0, 0, 1}, Fast: fast, Links: links, Changed: func([]Status) {}})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go r.Run(ctx)
		synctest.Wait()
		test(r)
	})
}

func (r *rig) arrive(link int, frame []byte) {
	r.Receive(link, &ether.Frame{Pieces: [][]byte{frame[:20], frame[20:]}, Len: len(frame)})
	synctest.Wait()
}

// answer sets what the partner at a link says from now on.
func (r *rig) answer(link int, partner []byte) {
	r.wires[link].partner = partner
	r.speak(link)
}

func (r *rig) speak(link int) {
	if w := r.wires[link]; w.partner != nil {
		w.mu.Lock()
		frame := lacpdu(w.partner, w.view)
		w.mu.Unlock()
		r.arrive(link, frame)
	}
}

// pass lets seconds go by.
func (r *rig) pass(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		synctest.Wait()
		for i := range r.wires {
			r.speak(i)
		}
	}
}

// join connects the links to one LAG of a switch, and waits for the bond.
func (r *rig) join(links ...int) {
	for _, i := range links {
		r.answer(i, end(2, 9, 10+i, working))
	}
	r.pass(2)
}

func (r *rig) setDown(link int, down bool) {
	w := r.wires[link]
	w.mu.Lock()
	w.down = down
	w.mu.Unlock()
	r.LinkChanged(link)
}

func (r *rig) take(link int) (sent [][]byte) {
	w := r.wires[link]
	w.mu.Lock()
	defer w.mu.Unlock()
	sent, w.sent = w.sent, nil
	return sent
}

// told is the state that the actor has last sent on a link.
func (r *rig) told(link int) int {
	w := r.wires[link]
	w.mu.Lock()
	defer w.mu.Unlock()
	return int(w.view[14])
}

func (r *rig) expect(want ...State) {
	r.t.Helper()
	synctest.Wait()
	var got []State
	for _, s := range r.Status() {
		got = append(got, s.State)
		require.Equal(r.t, s.State == Aggregated, s.Actor.Flags.Has(Distributing))
	}
	require.Equal(r.t, want, got)
}
