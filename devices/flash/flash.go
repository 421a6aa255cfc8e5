package flash

import (
	"bytes"
	"fmt"
	"sync"

	"ringo/devices"
	"ringo/memory"
)

// BlockSize is the unit of erasing.
const BlockSize = 4096

// Commands.
const (
	commandProgram      = 0x10
	commandErase        = 0x20
	commandProgramAlias = 0x40
	commandReadStatus   = 0x70
	commandConfirm      = 0xD0
)

// statusCleared is the status register after a Clear Status, by which OVMF tells flash from
// RAM and ROM. No operation fails, so it never changes.
const statusCleared = 0

// erased is the content of a block after an erase.
var erased = bytes.Repeat([]byte{0xFF}, BlockSize)

// Flash is the device. It serves the writes to its range.
type Flash struct {
	devices.Passive
	space   *memory.Space
	base    memory.GPA
	size    uint64
	changed func()
	// Commit, if set before the first write, is called like changed when the firmware ends a write that
	// adds or deletes a variable.
	Commit func()

	mu         sync.Mutex
	programmed int  // bytes since the last command that was not Program
	last       byte // of those
	revision   uint64
	state
}

type state struct {
	command uint8 // the first of two cycles; 0: none
	// After Read Status the register replaces the addressed byte, until the next command.
	showsStatus bool
	statusAt    uint32
	covered     uint8 // the byte under it
}

// New makes the flash of size bytes, whole blocks, at base, where the space has ROM. changed is
// called after each change of the content by the guest, with a lock held; it must not wait.
func New(space *memory.Space, base memory.GPA, size uint64, changed func()) *Flash {
	return &Flash{space: space, base: base, size: size, changed: changed}
}

// Name is "flash".
func (f *Flash) Name() string { return "flash" }

// Load replaces the content.
func (f *Flash) Load(content []byte) error {
	if uint64(len(content)) != f.size {
		return fmt.Errorf("flash of %d bytes cannot hold an image of %d", f.size, len(content))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = state{}
	f.revision++
	return f.space.WriteROM(content, f.base)
}

// Content is a copy of what the flash holds. Any goroutine may call it.
func (f *Flash) Content() ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content()
}

func (f *Flash) content() ([]byte, error) {
	p := make([]byte, f.size)
	if err := f.space.ReadAt(p, f.base); err != nil {
		return nil, err
	}
	if f.showsStatus {
		p[f.statusAt] = f.covered
	}
	return p, nil
}

// Reset returns to reading the array.
func (f *Flash) Reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readArray()
}

func (f *Flash) readArray() {
	if f.showsStatus {
		f.put([]byte{f.covered}, uint64(f.statusAt))
	}
	f.state = state{}
	f.revision++
}

// put and Read cannot fail: Load has given all of the range its frames.
func (f *Flash) put(p []byte, off uint64) { _ = f.space.WriteROM(p, f.base+memory.GPA(off)) }

// Read serves the reads of instructions that are emulated for another reason.
func (f *Flash) Read(off uint64, p []byte) { _ = f.space.ReadAt(p, f.base+memory.GPA(off)) }

// Write serves one cycle of a command. Programming stores the bytes as they are, which OVMF
// relies on, where a chip could only clear bits.
func (f *Flash) Write(off uint64, p []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.command
	f.readArray()
	switch {
	case first == commandProgram || first == commandProgramAlias:
		f.programmed, f.last = f.programmed+len(p), p[0]
		var old [8]byte
		f.Read(off, old[:len(p)])
		if !bytes.Equal(old[:len(p)], p) {
			f.put(p, off)
			f.changed()
		}
	case first == commandErase:
		if p[0] == commandConfirm {
			f.put(erased, off&^(BlockSize-1))
			f.changed()
		}
	case p[0] == commandReadStatus:
		var old [1]byte
		f.Read(off, old[:])
		f.state = state{showsStatus: true, statusAt: uint32(off), covered: old[0]}
		f.put([]byte{statusCleared}, off)
	case p[0] == commandProgram || p[0] == commandProgramAlias || p[0] == commandErase:
		f.command = p[0]
	default:
		f.endWrite()
	}
}

// States of a variable that OVMF writes before the one that adds or deletes it.
const (
	variableHeaderValid = 0x7F
	variableInDeletion  = 0x3E
)

// endWrite handles the Read Array after a write. OVMF commits each change by a write of one byte. A
// restored flash does not know how many there were.
func (f *Flash) endWrite() {
	if f.Commit != nil && f.programmed <= 1 && f.last != variableHeaderValid && f.last != variableInDeletion {
		f.Commit()
	}
	f.programmed, f.last = 0, 0
}
