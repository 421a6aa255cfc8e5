package tpmtest

import (
	"bytes"
	"encoding/binary"
	"errors"

	"ringo/devices/tpm"
)

// The operations of the engine. Any other is answered like Count.
const (
	Write = 'w' // puts the data into NV memory
	Read  = 'r' // returns what was written
	Count = 'c' // returns the number of commands since the reset, in one byte
	Slow  = 's' // is Write after as many yields as the first byte says; it answers "canceled" if it is
)

const nvSize, headerSize = 32 << 10, 10

// Message returns a command: a TPM's header whose last byte is the operation, and the data.
func Message(op byte, data string) []byte {
	m := binary.BigEndian.AppendUint32([]byte{0x80, 0x01}, uint32(headerSize+len(data)))
	return append(append(m, 0, 0, 0, op), data...)
}

// NewEngine returns an engine that is no TPM, but keeps state as one does.
func NewEngine() tpm.Engine { return engine{} }

type engine struct{}

func (engine) Check(s tpm.State) error {
	if s.NV != nil && len(s.NV) != nvSize || len(s.RAM) > 1 {
		return errors.New("a wrong size")
	}
	return nil
}

func (engine) Execute(s tpm.State, c tpm.Command) (tpm.State, []byte, error) {
	if s.NV == nil {
		s.NV = make([]byte, nvSize)
	}
	s.RAM = []byte{append(bytes.Clone(s.RAM), 0)[0] + 1}
	op, data := c.Data[headerSize-1], c.Data[headerSize:]
	if op == Slow && len(data) > 0 {
		for range data[0] {
			c.Yield()
			if c.Canceled() {
				return s, Message(0, "canceled"), nil
			}
		}
		op, data = Write, data[1:]
	}
	switch op {
	case Write:
		s.NV = make([]byte, nvSize)
		copy(s.NV, data)
		return s, Message(0, ""), nil
	case Read:
		return s, Message(0, Written(s.NV)), nil
	}
	return s, Message(0, string(s.RAM)), nil
}

// Written returns what Write has put into NV memory.
func Written(nv []byte) string { return string(bytes.TrimRight(nv, "\x00")) }
