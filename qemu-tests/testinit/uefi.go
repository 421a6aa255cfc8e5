package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"ringo/qemu-tests/modules"
)

const (
	variables = "/sys/firmware/efi/efivars"
	// startsVariable has the vendor GUID of the variable for crash dumps, which Linux does not make immutable.
	startsVariable = variables + "/RingoStarts-cfc8fc79-be2e-4ddc-97f0-9f98bfe298a0"
	// nonVolatile are the attributes NON_VOLATILE, BOOTSERVICE_ACCESS and RUNTIME_ACCESS.
	nonVolatile = 7
)

// checkUEFIVariable verifies the variable that the last start has left, writes the next, and prints the
// number of this start.
func checkUEFIVariable() error {
	if err := modules.LoadOne(modules.Dir, "efivarfs"); err != nil {
		return err
	}
	if err := syscall.Mount("efivarfs", variables, "efivarfs", 0, ""); err != nil {
		return fmt.Errorf("mount %s: %w", variables, err)
	}
	var starts uint64
	switch found, err := os.ReadFile(startsVariable); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case len(found) != len(variableOf(0)):
		return fmt.Errorf("the variable has %d bytes", len(found))
	default:
		if starts = binary.LittleEndian.Uint64(found[4:]); !bytes.Equal(found, variableOf(starts)) {
			return fmt.Errorf("the variable of start %d is damaged", starts)
		}
	}
	if err := os.WriteFile(startsVariable, variableOf(starts+1), 0o644); err != nil {
		return err
	}
	fmt.Printf("RINGO-STARTS %d.\n", starts+1)
	return nil
}

// variableOf returns the file of efivarfs for a start: the attributes, and a numbered block.
func variableOf(start uint64) []byte {
	block := make([]byte, 512)
	fill(block, start, 0)
	return append(binary.LittleEndian.AppendUint32(nil, nonVolatile), block...)
}
