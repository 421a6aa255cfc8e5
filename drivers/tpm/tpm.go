package tpm

import (
	"encoding/binary"
	"fmt"
	"sync"
	"time"
)

// Registers gives access to a TPM's registers. Each call is one access of its width.
type Registers interface {
	Load8(off uint32) uint8
	Load32(off uint32) uint32
	Store8(off uint32, v uint8)
	Store32(off uint32, v uint32)
}

// Memory maps registers at a physical address.
type Memory func(addr uint64, n uint32) (Registers, error)

// TPM is the server's TPM. Any goroutine may use it.
type TPM struct {
	mu   sync.Mutex // one operation at a time, since a TPM has room for only three objects
	link link
}

// link is an interface to a TPM.
type link interface {
	// exchange sends a command, and returns its response. That has at least a header, and the length that it announces.
	exchange(command []byte) ([]byte, error)
}

// Fields of the table TPM2.
const (
	tableAddress     = 0x28
	tableStartMethod = 0x30
	tableSize        = 0x34

	startFIFO = 6
	startCRB  = 7
)

// Open returns the TPM that ACPI's table TPM2 describes. It does not access the TPM.
func Open(table []byte, memory Memory) (*TPM, error) {
	if len(table) < tableSize {
		return nil, fmt.Errorf("the firmware's table TPM2 has %d bytes, and needs %d", len(table), tableSize)
	}
	address := binary.LittleEndian.Uint64(table[tableAddress:])
	var l link
	var err error
	switch method := binary.LittleEndian.Uint32(table[tableStartMethod:]); method {
	case startFIFO:
		l, err = openFIFO(memory, address)
	case startCRB:
		l, err = openCRB(memory, address)
	default:
		err = fmt.Errorf("the TPM has the start method %d, which needs ACPI's bytecode; choose a discrete TPM in the firmware's setup", method)
	}
	if err != nil {
		return nil, err
	}
	return &TPM{link: l}, nil
}

const (
	// interfaceTime limits each step of an interface. The specification allows 2 s, and some TPMs take longer.
	interfaceTime = 5 * time.Second
	// commandTime limits a command. A slow TPM takes seconds to derive a key.
	commandTime = 2 * time.Minute
	maxPoll     = 10 * time.Millisecond
)

// await polls until a condition holds.
func await(what string, limit time.Duration, done func() bool) error {
	end := time.Now().Add(limit)
	for pause := 50 * time.Microsecond; !done(); pause = min(2*pause, maxPoll) {
		if time.Now().After(end) {
			return fmt.Errorf("the TPM has not %s within %v", what, limit)
		}
		time.Sleep(pause)
	}
	return nil
}

const (
	headerSize  = 10
	maxResponse = 4096
)

// responseSize returns the length that the header of a response announces.
func responseSize(header []byte, room uint32) (int, error) {
	n := binary.BigEndian.Uint32(header[2:])
	if n < headerSize || n > min(room, maxResponse) {
		return 0, fmt.Errorf("the TPM announces a response of %d bytes", n)
	}
	return int(n), nil
}
