package tpm

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Registers of a locality, which lie in front of the control area if the TPM has them.
const (
	localitySize    = 0x40
	localityState   = 0x00
	localityControl = 0x08

	localityGranted    = 1<<7 | 1<<1 // the register is valid, and the locality assigned
	localityRequest    = 1 << 0
	localityRelinquish = 1 << 1
)

// Registers of the control area.
const (
	controlSize     = 0x30
	controlRequest  = 0x00
	controlStatus   = 0x04
	controlCancel   = 0x08
	controlStart    = 0x0C
	commandSize     = 0x18
	commandAddress  = 0x1C
	responseRoom    = 0x24
	responseAddress = 0x28

	requestReady = 1 << 0
	requestIdle  = 1 << 1
	statusFatal  = 1 << 0
)

// crb is the command response buffer.
type crb struct {
	memory   Memory
	locality Registers // nil for a TPM in firmware that has only the control area
	control  Registers
}

func openCRB(memory Memory, address uint64) (c *crb, err error) {
	c = &crb{memory: memory}
	if address == 0 || address%4 != 0 {
		return nil, fmt.Errorf("the firmware's table TPM2 has the control area at %#x", address)
	}
	if address%4096 == localitySize {
		if c.locality, err = memory(address-localitySize, localitySize); err != nil {
			return nil, err
		}
	}
	c.control, err = memory(address, controlSize)
	return c, err
}

func (c *crb) exchange(command []byte) ([]byte, error) {
	if c.locality != nil {
		c.locality.Store32(localityControl, localityRequest)
		defer c.locality.Store32(localityControl, localityRelinquish)
		granted := func() bool { return c.locality.Load32(localityState)&localityGranted == localityGranted }
		if err := await("granted its locality", interfaceTime, granted); err != nil {
			return nil, err
		}
	}
	if err := c.request(requestReady, "become ready"); err != nil {
		return nil, err
	}
	response, err := c.run(command)
	return response, errors.Join(err, c.request(requestIdle, "become idle"))
}

func (c *crb) request(bit uint32, what string) error {
	c.control.Store32(controlRequest, bit)
	return await(what, interfaceTime, func() bool { return c.control.Load32(controlRequest)&bit == 0 })
}

// buffer maps the buffer of commands or of responses. Some TPMs tell its address only while they are ready.
func (c *crb) buffer(addressAt, sizeAt uint32) (r Registers, size uint32, err error) {
	address := uint64(c.control.Load32(addressAt)) | uint64(c.control.Load32(addressAt+4))<<32
	size = min(c.control.Load32(sizeAt), maxResponse) &^ 3
	if address == 0 || address%4 != 0 || size < headerSize {
		return nil, 0, fmt.Errorf("the TPM has a buffer of %d bytes at %#x", size, address)
	}
	r, err = c.memory(address, size)
	return r, size, err
}

// run executes a command on a TPM that is ready.
func (c *crb) run(command []byte) ([]byte, error) {
	in, room, err := c.buffer(commandAddress, commandSize)
	if err != nil {
		return nil, err
	}
	if len(command) > int(room) {
		return nil, fmt.Errorf("the TPM takes commands of %d bytes, and this has %d", room, len(command))
	}
	out, room, err := c.buffer(responseAddress, responseRoom)
	if err != nil {
		return nil, err
	}
	c.control.Store32(controlCancel, 0)
	for at := 0; at < len(command); at += 4 {
		var word [4]byte
		copy(word[:], command[at:])
		in.Store32(uint32(at), binary.LittleEndian.Uint32(word[:]))
	}
	c.control.Store32(controlStart, 1)
	if err := await("answered", commandTime, func() bool { return c.control.Load32(controlStart)&1 == 0 }); err != nil {
		c.control.Store32(controlCancel, 1)
		return nil, err
	}
	if c.control.Load32(controlStatus)&statusFatal != 0 {
		return nil, errors.New("the TPM reports a fatal error")
	}
	response := readWords(out, nil, headerSize)
	n, err := responseSize(response, room)
	if err != nil {
		return nil, err
	}
	return readWords(out, response, n)[:n], nil
}

// readWords continues to read a buffer until it has at least n bytes. It reads each word once, and in order, as Intel's
// TPMs demand.
func readWords(r Registers, have []byte, n int) []byte {
	for len(have) < n {
		have = binary.LittleEndian.AppendUint32(have, r.Load32(uint32(len(have))))
	}
	return have
}
