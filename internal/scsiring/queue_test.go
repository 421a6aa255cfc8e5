package scsiring

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

type rig struct {
	*Queue
	server     *Server
	memory     []byte
	failures   []error
	interrupts int
}

func newRig(memory []byte) *rig {
	r := &rig{memory: memory, server: NewServer(memory)}
	r.Queue = NewQueue(Events{PathsChanged: func() {}, Failed: func(err error) { r.failures = append(r.failures, err) }})
	r.Start(Version, slices.Collect(slices.Chunk(memory, PageBytes)), func() { r.interrupts++ })
	return r
}

func newMemory() []byte { return make([]byte, MinPages*PageBytes) }

// submit returns a command, and how often it was completed.
func (r *rig) submit(op Op, data []byte) (*Command, *int) {
	done := new(int)
	c := &Command{Op: op, Length: uint32(len(data)), Timeout: 30, Pieces: [][]byte{data}, Done: func() { *done++ }}
	r.Submit(c)
	return c, done
}

const slotsAt = 2304

// The layout is shared with driver packs of other releases.
func TestLayoutOfVersion1(t *testing.T) {
	var got []uintptr
	for f := range reflect.TypeFor[header]().Fields() {
		got = append(got, f.Offset)
	}
	got = append(got, reflect.TypeFor[Request]().Size(), reflect.TypeFor[Reply]().Size(), uintptr(binary.Size(PathInfo{})))
	if want := []uintptr{0, 64, 128, 192, 256, 1280, slotsAt, 67840, 67904, 68928, 32, 96, 56}; !slices.Equal(got, want) {
		t.Errorf("offsets and sizes %v, want %v", got, want)
	}
	if units(headerBytes) != units(67840) {
		t.Error("the header reaches into the buffers of release 0.3")
	}
}

func TestBuffersNeverOverlap(t *testing.T) {
	b, random := newBuffers(3), rand.New(rand.NewPCG(1, 2))
	type buffer struct{ offset, length uint32 }
	held := []buffer{{0, headerBytes}}
	for range 5000 {
		length := 1 + random.Uint32N(MaxTransfer>>random.UintN(8))
		offset, ok := b.alloc(length)
		if !ok {
			i := 1 + random.IntN(len(held)-1)
			b.free(held[i].offset, held[i].length)
			held = slices.Delete(held, i, i+1)
			continue
		}
		if offset/PageBytes != (offset+length-1)/PageBytes {
			t.Fatalf("%d bytes at %#x cross a page", length, offset)
		}
		for _, h := range held {
			if offset < h.offset+h.length && h.offset < offset+length {
				t.Fatalf("%d bytes at %#x overlap %+v", length, offset, h)
			}
		}
		held = append(held, buffer{offset, length})
	}
	for _, h := range held[1:] {
		b.free(h.offset, h.length)
	}
	if !slices.Equal(b, newBuffers(3)) {
		t.Errorf("after freeing all: %x", b)
	}
}

func TestInterruptsOnlyASleepingServer(t *testing.T) {
	r := newRig(newMemory())
	r.submit(OpNoData, nil)
	if r.server.Sleep() {
		t.Error("the server may sleep with a request waiting")
	}
	r.server.Next()
	if !r.server.Sleep() || r.interrupts != 0 {
		t.Fatalf("%d interrupts before the server slept", r.interrupts)
	}
	r.submit(OpNoData, nil)
	r.submit(OpNoData, nil)
	if r.interrupts != 1 {
		t.Errorf("%d interrupts for two requests, want 1", r.interrupts)
	}
}

// A short read must not show a guest what the buffer held before.
func TestResidualIsNotCopied(t *testing.T) {
	r := newRig(newMemory())
	data := make([]byte, 8)
	r.submit(OpDataIn, data)
	slot, _ := r.server.Next()
	_, buffer, reply := r.server.Slot(slot)
	copy(buffer, "newstale")
	*reply = Reply{Residual: 5}
	r.server.Complete(slot)
	r.Doorbell()
	if string(data) != "new\x00\x00\x00\x00\x00" {
		t.Errorf("read %q", data)
	}
}

func TestOverdueCommandFailsTheQueue(t *testing.T) {
	r := newRig(newMemory())
	sent, done := r.submit(OpDataOut, make([]byte, MaxTransfer))
	for range 30 + Grace {
		r.Tick()
	}
	if len(r.failures) != 0 {
		t.Fatalf("failed early: %v", r.failures)
	}
	r.Tick()
	r.Tick()
	held, _ := r.submit(OpNoData, nil)
	if len(r.failures) != 1 || *done != 0 {
		t.Fatalf("failures %v, and the command was returned %d times before the card's reset", r.failures, *done)
	}
	r.Close()
	if *done != 1 || sent.Reply.Outcome != Lost || held.Reply.Outcome != NoPath {
		t.Errorf("returned %d times as %d; the unsent command as %d", *done, sent.Reply.Outcome, held.Reply.Outcome)
	}
}

// FuzzHostileServer lets the driver VM write anything into the header, between submissions and
// doorbells. Each command must come back once, with a valid reply and nothing written beside its data.
func FuzzHostileServer(f *testing.F) {
	random := rand.NewChaCha8([32]byte{})
	for range 200 {
		seed := make([]byte, 240)
		_, _ = random.Read(seed)
		f.Add(seed)
	}
	memory := newMemory()
	f.Fuzz(func(t *testing.T, script []byte) {
		clear(memory[:headerBytes])
		r := newRig(memory)
		var commands []*Command
		var counts []*int
		for step := range slices.Chunk(script[:min(len(script), 1200)/4*4], 4) {
			h, at := r.server.shared, int(binary.LittleEndian.Uint16(step[1:]))
			switch step[0] % 16 {
			case 0, 1, 2, 3, 4, 5:
				guarded := bytes.Repeat([]byte{0xa5}, at%9000+1)
				c, n := r.submit(Op(step[3]%3), guarded[:len(guarded)-1])
				commands, counts = append(commands, c), append(counts, n)
			case 6, 7, 8:
				if slot, ok := r.server.Next(); ok {
					h.slots[slot%Slots].Outcome = Answered
					r.server.Complete(slot)
				}
			case 9, 10:
				r.Doorbell()
			case 11:
				memory[at%slotsAt] = step[3]
			case 12:
				h.completed.Add(uint32(step[3]) << (at % 32) >> 7)
			default:
				memory[slotsAt+at%8*128+int(step[2])%40] = step[3]
			}
		}
		r.Close()
		if len(r.failures) > 1 || len(r.failures) == 1 && !errors.Is(r.failures[0], ErrProtocol) {
			t.Errorf("failures: %v", r.failures)
		}
		for i, c := range commands {
			reply, data := &c.Reply, c.Pieces[0]
			if *counts[i] != 1 || reply.Outcome > Lost || reply.Residual > c.Length || int(reply.SenseLength) > len(reply.Sense) || data[:len(data)+1][len(data)] != 0xa5 {
				t.Fatalf("command %d was completed %d times, with %+v", i, *counts[i], reply)
			}
		}
	})
}
