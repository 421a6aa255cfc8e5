package nodetest

import (
	"bytes"
	"errors"
	"maps"
	"sync"

	"ringo/memory"
	"ringo/node/live"
)

// Warm is a live.Machine. The Go objects of a node cannot vanish as they do in a warm restart. So Restart cuts the power of
// the disks, copies the held frames, and returns. The test closes the node, and calls Start before it makes the next.
type Warm struct {
	// Left is what the last Restart or FallBack has left in memory.
	Left *Remains
	// Loaded is the image of the last Load.
	Loaded []byte
	// Broken has Restart return without any effect.
	Broken bool

	machine *Machine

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

// EnableWarm lets the machine's nodes restart live.
func (m *Machine) EnableWarm() *Warm {
	w := &Warm{machine: m, held: map[memory.HPA]memory.PageSize{}, kept: map[memory.HPA]memory.PageSize{}}
	m.Host.Live = w
	return w
}

// Start puts the frames of Left back, for the next node.
func (w *Warm) Start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for h, content := range w.Left.Frames {
		size := memory.PageSize(len(content))
		w.machine.Arena.Take(h, size)
		copy(w.machine.Arena.Bytes(h, size), content)
		w.kept[h] = size
	}
	w.handover, w.Left = w.Left.Handover, nil
}

func (w *Warm) leave(handover live.Handover, slot string) {
	w.machine.CutPower()
	w.Left = &Remains{Handover: handover, Slot: slot, Frames: map[memory.HPA][]byte{}}
	all := maps.Clone(w.held)
	maps.Copy(all, w.kept)
	for h, size := range all {
		w.Left.Frames[h] = bytes.Clone(w.machine.Arena.Bytes(h, size))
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
	w.Loaded = file
	return nil
}

// Restart implements live.Machine.
func (w *Warm) Restart(records memory.HPA, slot string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.Broken {
		w.leave(live.Handover{Records: records, CanFallBack: slot != ""}, slot)
	}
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
	if w.handover.CanFallBack {
		w.leave(live.Handover{Records: w.handover.Records, FellBack: true}, "")
	}
}

// Spend implements live.Machine.
func (w *Warm) Spend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handover = live.Handover{}
}

// Hold implements memory.Keeper.
func (w *Warm) Hold(h memory.HPA, size memory.PageSize) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[h] = size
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

// Release implements memory.Keeper.
func (w *Warm) Release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for h, size := range w.kept {
		w.machine.Arena.Free(h, size)
	}
	clear(w.kept)
	clear(w.held)
}
