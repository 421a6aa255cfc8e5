package scsi

import (
	"encoding/binary"

	"ringo/devices/diskio"
	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

var be = binary.BigEndian

// maxBlockSize is the largest sector of a disk, in bytes.
const maxBlockSize = 4096

// Outcome is what a controller has to do after a step.
type Outcome uint8

// The outcomes.
const (
	// Done ends the command. If Task.Sense is set, the status is CHECK CONDITION. Otherwise it is GOOD, and
	// Task.Reply goes to the start of the guest's buffers.
	Done Outcome = iota
	// Submit gives the request to Task.Backend, with the data that Task.Data describes. If it succeeds, the command ends
	// with GOOD, or has another step at Task.Next.
	Submit
	// NoTarget says that no unit has the target's number, so nothing answers.
	NoTarget
	// Overrun says that the command transfers more than the guest's buffers hold.
	Overrun
	// BadBuffer says that DataOut has failed.
	BadBuffer
)

// DataOut is the buffers from which the device reads a command's parameters.
type DataOut interface {
	// ReadData fills p from their start.
	ReadData(p []byte) error
}

// Task is one step of a command. It is large: a controller keeps one for each queue.
type Task struct {
	// The controller sets these once.
	Part    uint64 // the most bytes that one request may transfer; a multiple of 4 KiB
	DataOut DataOut

	// It sets these for each step.
	CDB                [16]byte
	ToGuest, FromGuest uint64 // bytes of the buffers in each direction
	Buffers            int    // their number
	Progress           uint64 // 0, or Next of the step before

	Result

	scratch [maxBlockSize]byte
}

// Result is what Execute has made of a step.
type Result struct {
	Sense       sense.Code
	Reply       []byte // valid until the next step
	Transferred uint64 // bytes, by the whole command if it succeeds
	Backend     *diskio.Backend
	Data        Span
	Next        uint64 // 0 for the last step; below 1<<62
}

// Span is the part of the guest's buffers that a request transfers.
type Span struct {
	Skip, Bytes uint64
	Copies      int // how often the request has it; 0 for a request without data
}

func (t *Task) fail(why sense.Code) Outcome {
	t.Result = Result{Sense: why}
	return Done
}

// answer ends a command with as much of the data as its allocation length allows.
func (t *Task) answer(data []byte, allocation int) Outcome {
	data = data[:min(len(data), allocation)]
	if uint64(len(data)) > t.ToGuest {
		return Overrun
	}
	t.Reply, t.Transferred = data, uint64(len(data))
	return Done
}

// parameters reads the first n bytes of the data from the guest. They are nil after a failure.
func (t *Task) parameters(n int) (data []byte, failure Outcome) {
	if uint64(n) > t.FromGuest {
		return nil, Overrun
	}
	data = t.scratch[:n]
	if t.DataOut.ReadData(data) != nil {
		return nil, BadBuffer
	}
	t.Transferred = uint64(n)
	return data, Done
}

// move submits the next part of a read or write of n bytes.
func (t *Task) move(r *block.Request, op block.Op, offset, n uint64) Outcome {
	room := t.ToGuest
	if op == block.Write {
		room = t.FromGuest
	}
	if n > room {
		return Overrun
	}
	t.Transferred = n
	done := t.Progress
	if done >= n {
		return Done
	}
	part := min(n-done, t.Part)
	r.Op, r.Offset = op, offset+done
	t.Data = Span{Skip: done, Bytes: part, Copies: 1}
	if done+part < n {
		t.Next = done + part
	}
	return Submit
}

// SenseOf returns the result of a command whose request has failed. opcode is the first byte of its CDB.
func SenseOf(f diskio.Failure, opcode byte) sense.Code {
	switch {
	case f == diskio.NoFailure:
		return sense.None
	case f == diskio.OutOfRange:
		return sense.OutOfRange
	case f == diskio.ReadOnly:
		return sense.WriteProtected
	case f == diskio.NoSpace:
		return sense.NoSpace
	case f == diskio.Unsupported && opcode == opUnmap: // it is only advice
		return sense.None
	case f == diskio.Unsupported:
		return sense.InvalidOpcode
	case opcode == opRead6 || opcode == opRead10 || opcode == opRead12 || opcode == opRead16 || opcode == opReadCD:
		return sense.ReadError
	}
	return sense.WriteError
}
