package tpm

import (
	"cmp"
	"errors"
)

// Registers of locality 0.
const (
	fifoBase   = 0xFED4_0000
	fifoSize   = 0x1000
	fifoAccess = 0x00
	fifoStatus = 0x18
	fifoData   = 0x24

	accessRequest = 1 << 1
	accessActive  = 1 << 5 // writing it gives the locality up
	accessValid   = 1 << 7

	statusExpect = 1 << 3
	statusData   = 1 << 4
	statusGo     = 1 << 5
	statusReady  = 1 << 6
	statusValid  = 1 << 7
)

// fifo is the interface that TPMs on the LPC or SPI bus have.
type fifo struct{ Registers }

// openFIFO maps the registers. Most tables leave their address out, since a PC has them in one place.
func openFIFO(memory Memory, address uint64) (fifo, error) {
	r, err := memory(cmp.Or(address, fifoBase), fifoSize)
	return fifo{r}, err
}

func (f fifo) exchange(command []byte) ([]byte, error) {
	if f.Load8(fifoAccess) == 0xFF {
		return nil, errors.New("nothing answers at the TPM's address")
	}
	f.Store8(fifoAccess, accessRequest)
	defer f.Store8(fifoAccess, accessActive)
	const granted = accessValid | accessActive
	if err := await("granted its locality", interfaceTime, func() bool { return f.Load8(fifoAccess)&granted == granted }); err != nil {
		return nil, err
	}
	defer f.Store8(fifoStatus, statusReady) // aborts a command, or discards its response
	if err := f.send(command); err != nil {
		return nil, err
	}
	if err := await("answered", commandTime, func() bool { return f.has(statusValid | statusData) }); err != nil {
		return nil, err
	}
	response, err := f.receive(nil, headerSize)
	if err != nil {
		return nil, err
	}
	n, err := responseSize(response, maxResponse)
	if err != nil {
		return nil, err
	}
	return f.receive(response, n)
}

func (f fifo) has(bits uint8) bool { return f.Load8(fifoStatus)&bits == bits }

// burst waits until the TPM can take or give bytes, and returns how many.
func (f fifo) burst() (n int, err error) {
	err = await("moved data", interfaceTime, func() bool {
		n = int(uint16(f.Load32(fifoStatus) >> 8))
		return n > 0
	})
	return n, err
}

// send writes a command, and starts it.
func (f fifo) send(command []byte) error {
	// The first write may only end an earlier command, so it is repeated.
	err := await("become ready", interfaceTime, func() bool {
		if !f.has(statusReady) {
			f.Store8(fifoStatus, statusReady)
		}
		return f.has(statusReady)
	})
	if err != nil {
		return err
	}
	for len(command) > 0 {
		n, err := f.burst()
		if err != nil {
			return err
		}
		n = min(n, len(command))
		for _, b := range command[:n] {
			f.Store8(fifoData, b)
		}
		command = command[n:]
	}
	if err := await("taken the command", interfaceTime, func() bool { return f.has(statusValid) }); err != nil {
		return err
	}
	if f.has(statusExpect) {
		return errors.New("the TPM has lost a part of the command")
	}
	f.Store8(fifoStatus, statusGo)
	return nil
}

// receive continues to read a response until it has n bytes.
func (f fifo) receive(have []byte, n int) ([]byte, error) {
	for len(have) < n {
		if err := await("given all of its response", interfaceTime, func() bool { return f.has(statusValid | statusData) }); err != nil {
			return nil, err
		}
		burst, err := f.burst()
		if err != nil {
			return nil, err
		}
		for range min(burst, n-len(have)) {
			have = append(have, f.Load8(fifoData))
		}
	}
	return have, nil
}
