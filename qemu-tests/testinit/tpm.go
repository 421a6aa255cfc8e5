package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// From the TPM 2.0 Library, part 2.
const (
	tpmTagSessions     uint16 = 0x8002
	tpmOwner           uint32 = 0x40000001
	tpmPasswordSession uint32 = 0x40000009
	tpmSHA256          uint16 = 0x000B
	tpmOwnersCounter   uint32 = 1<<1 | 1<<4 | 1<<17 // OWNERWRITE, TPM_NT_COUNTER, OWNERREAD

	tpmNVDefineSpace = 0x12A
	tpmNVIncrement   = 0x134
	tpmNVRead        = 0x14E

	errNVDefined tpmError = 0x14C
)

type tpmError uint32

func (e tpmError) Error() string { return fmt.Sprintf("the TPM answers %#x", uint32(e)) }

// checkTPMCounter counts the guest's starts in an NV index.
func checkTPMCounter() error {
	const index, size, empty = uint32(0x1500021), uint16(8), uint16(0)
	// os.OpenFile would make the device non-blocking, and a read before the
	// response is ready would then return nothing.
	fd, err := syscall.Open("/dev/tpm0", syscall.O_RDWR, 0)
	if err != nil {
		return err
	}
	tpm := os.NewFile(uintptr(fd), "/dev/tpm0")
	defer tpm.Close()
	public := bigEndian(index, tpmSHA256, tpmOwnersCounter, empty, size)
	if _, err := callAsOwner(tpm, tpmNVDefineSpace, nil, empty, uint16(len(public)), public); err != nil && !errors.Is(err, errNVDefined) {
		return err
	}
	if _, err := callAsOwner(tpm, tpmNVIncrement, []uint32{index}); err != nil {
		return err
	}
	data, err := callAsOwner(tpm, tpmNVRead, []uint32{index}, size, uint16(0))
	if err != nil {
		return err
	}
	fmt.Printf("RINGO-TPM-STARTS %d.\n", binary.BigEndian.Uint64(data[2:]))
	return nil
}

// callAsOwner runs a command with the owner's empty password, and returns the response from its parameters on.
func callAsOwner(tpm *os.File, code uint32, handles []uint32, parameters ...any) ([]byte, error) {
	const headerSize = 10
	session := bigEndian(tpmPasswordSession, [5]byte{})
	body := bigEndian(tpmOwner, handles, uint32(len(session)), session, bigEndian(parameters...))
	if _, err := tpm.Write(bigEndian(tpmTagSessions, uint32(headerSize+len(body)), code, body)); err != nil {
		return nil, err
	}
	response := make([]byte, 4096)
	if _, err := tpm.Read(response); err != nil {
		return nil, err
	}
	if result := binary.BigEndian.Uint32(response[6:]); result != 0 {
		return nil, fmt.Errorf("command %#x: %w", code, tpmError(result))
	}
	return response[headerSize+4:], nil
}

// bigEndian concatenates values of fixed size.
func bigEndian(values ...any) (data []byte) {
	for _, v := range values {
		var err error
		if data, err = binary.Append(data, binary.BigEndian, v); err != nil {
			panic(err)
		}
	}
	return data
}
