package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"unsafe"
)

// openVGA sets a mode with 32 bits per pixel, and returns the frame buffer. It
// returns nil if there is no VGA.
func openVGA() ([]uint32, error) {
	found, _ := filepath.Glob("/sys/bus/pci/devices/*/boot_vga")
	if len(found) == 0 {
		return nil, nil
	}
	device := filepath.Dir(found[0])
	enabled := os.WriteFile(device+"/enable", []byte("1"), 0)
	pixels, pixelsErr := mapBAR[uint32](device+"/resource0", width*height)
	registers, registersErr := mapBAR[uint16](device+"/resource2", 2048)
	if err := errors.Join(enabled, pixelsErr, registersErr); err != nil {
		return nil, err
	}
	const attribute, unblank, dispi, linear = 0x400 / 2, 0x20, 0x500 / 2, 0x41
	*(*uint8)(unsafe.Pointer(&registers[attribute])) = unblank
	for i, value := range [...]uint16{width, height, 32, linear} {
		registers[dispi+1+i] = value
	}
	return pixels, nil
}

func mapBAR[T any](name string, count int) ([]T, error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := syscall.Mmap(int(f.Fd()), 0, count*int(unsafe.Sizeof(*new(T))), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return unsafe.Slice((*T)(unsafe.Pointer(&b[0])), count), nil
}
