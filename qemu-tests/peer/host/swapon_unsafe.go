package main

import (
	"os"
	"syscall"
	"unsafe"
)

func swapOn(device string) error {
	name, err := syscall.BytePtrFromString(device)
	if err != nil {
		return err
	}
	if _, _, e := syscall.Syscall(syscall.SYS_SWAPON, uintptr(unsafe.Pointer(name)), 0, 0); e != 0 {
		return &os.PathError{Op: "swapon", Path: device, Err: e}
	}
	return nil
}
