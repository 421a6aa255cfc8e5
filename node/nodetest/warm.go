package nodetest

import (
	"bytes"
	"errors"
	"maps"
	"sync"
	"testing"

	"ringo/hv/hvtest"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/node/live"
)

// Warm is the live.Machine of one start. The Go objects of a node cannot vanish as they do in a warm restart. So Restart
// cuts the power of the disks, copies the held frames, and returns. The test then calls StartWarm, and makes the next node.
type Warm struct {
	// Left is what Restart, GoBack or FallBack has left in memory.
	Left *Remains
	// Loaded is the image of the last Load.
	Loaded []byte
	// Broken has Restart return without any effect.
	Broken bool
	// OnJump is called when Left is set. It may be nil.
	OnJump func(*Remains)

	machine *Machine
	arena   *memorytest.Arena

	mu         sync.Mutex
	handover   live.Handover
	held, kept map[memory.HPA]memory.PageSize
}

// Remains is all that passes from one start to the next.
type Remains struct {
	Handover live.Handover
	Slot     string
	Frames   map[memory.HPA][]byte
}

// EnableWarm lets the machine's next node restart live.
func (m *Machine) EnableWarm() *Warm {
	w := &Warm{machine: m, arena: m.Arena, held: map[memory.HPA]memory.PageSize{}, kept: map[memory.HPA]memory.PageSize{}}
	m.Host.Live = w
	return w
}

// StartWarm prepares the machine for the node that gets what the last one has left. That has memory of its own, so the
// last one need not have been closed.
func (m *Machine) StartWarm(t testing.TB, left *Remains) *Warm {
	m.Arena = newArena(t, m.Host.Memory)
	backend := m.Host.HV.Backend.(*hvtest.Fake).Successor(m.Arena)
	m.Host.HV.Backend, m.Host.HV.Frames, m.Host.HV.TSC = backend, m.Arena, backend.TSC
	w := m.EnableWarm()
	for h, content := range left.Frames {
		size := memory.PageSize(len(content))
		m.Arena.Take(h, size)
		copy(m.Arena.Bytes(h, size), content)
		w.kept[h] = size
	}
	w.handover = left.Handover
	return w
}

// leave jumps, once.
func (w *Warm) leave(handover live.Handover, slot string) {
	if w.Left != nil {
		return
	}
	w.StopDMA()
	w.Left = &Remains{Handover: handover, Slot: slot, Frames: map[memory.HPA][]byte{}}
	all := maps.Clone(w.held)
	maps.Copy(all, w.kept)
	for h, size := range all {
		w.Left.Frames[h] = bytes.Clone(w.arena.Bytes(h, size))
	}
	if w.OnJump != nil {
		w.OnJump(w.Left)
	}
}

// Check implements live.Machine.
func (w *Warm) Check() error { return nil }

// CheckImage implements live.Machine. It refuses a file with the text "too old".
func (w *Warm) CheckImage(file []byte) error {
	if bytes.Contains(file, []byte("too old")) {
		return errors.New("it is too old")
	}
	return nil
}

// Load implements live.Machine.
func (w *Warm) Load(file []byte) error {
	w.ForgetLastImage()
	w.Loaded = file
	return nil
}

// Restart implements live.Machine.
func (w *Warm) Restart(records memory.HPA, slot string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.Broken {
		w.leave(live.Handover{Records: records, CanFallBack: slot != "" || w.handover.CanFallBack}, slot)
	}
}

// GoBack implements live.Machine.
func (w *Warm) GoBack(records memory.HPA) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handover.CanFallBack {
		w.leave(live.Handover{Records: records, FellBack: true}, "")
	}
}

// StopDMA implements live.Machine.
func (w *Warm) StopDMA() {
	if w.machine.Host.Live == w { // else the machine has a later node
		w.machine.CutPower()
	}
}

// ForgetLastImage implements live.Machine.
func (w *Warm) ForgetLastImage() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handover.CanFallBack = false
}

// HandedOver implements live.Machine.
func (w *Warm) HandedOver() live.Handover {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.handover
}

// FallBack implements live.Machine.
func (w *Warm) FallBack() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handover.CanFallBack && w.handover.Records != 0 {
		w.leave(live.Handover{Records: w.handover.Records, FellBack: true}, "")
	}
}

// Spend implements live.Machine.
func (w *Warm) Spend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handover.Records, w.handover.FellBack = 0, false
}

// Hold implements memory.Keeper.
func (w *Warm) Hold(h memory.HPA, size memory.PageSize) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[h] = size
}

// HoldPages implements memory.Keeper.
func (w *Warm) HoldPages(pages *memory.PageFrames) {
	for _, h := range pages {
		if h != 0 {
			w.Hold(h, memory.Page4K)
		}
	}
}

// IsKept implements memory.Keeper.
func (w *Warm) IsKept(h memory.HPA, size memory.PageSize) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.kept[h] == size
}

// Claim implements memory.Keeper.
func (w *Warm) Claim(h memory.HPA, size memory.PageSize) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.kept[h] != size {
		return false
	}
	delete(w.kept, h)
	w.held[h] = size
	return true
}

// ClaimPages implements memory.Keeper.
func (w *Warm) ClaimPages(pages *memory.PageFrames) (claimed int, ok bool) {
	listed := map[memory.HPA]bool{}
	for _, h := range pages {
		if h == 0 {
			continue
		}
		if listed[h] || !w.IsKept(h, memory.Page4K) {
			return 0, false
		}
		listed[h] = true
	}
	for h := range listed {
		w.Claim(h, memory.Page4K)
	}
	return len(listed), true
}

// Release implements memory.Keeper.
func (w *Warm) Release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for h, size := range w.kept {
		w.arena.Free(h, size)
	}
	clear(w.kept)
	clear(w.held)
}
