package virtiotest

import (
	"ringo/memory"
	"ringo/memory/memorytest"
)

// PanicAtEachAccess calls prepare with a new guest, and then the action that it returns. The first time, the action's
// first look-up of a frame panics, then its second, and so on. It hangs if a panic leaves a memory.Section open.
func PanicAtEachAccess(t T, prepare func(*Guest) (action func())) (panics int) {
	t.Helper()
	for {
		frames := &memorytest.Faulty{Arena: newArena(t)}
		g := newIn(t, frames)
		action := prepare(g)
		g.freeAFrame() // so that the device has to look its frames up again
		if !frames.PanicAfter(panics, action) {
			return panics
		}
		g.freeAFrame()
		panics++
	}
}

// freeAFrame waits for all open Sections.
func (g *Guest) freeAFrame() {
	const size = uint64(memory.Page2M)
	const last = memory.GPA(Size - size)
	g.must(g.Space.WriteAt([]byte{1}, last))
	g.must(g.Space.Discard(last, size))
}
