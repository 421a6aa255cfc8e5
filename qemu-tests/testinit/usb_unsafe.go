package main

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

// usbTransfer performs a bulk or interrupt transfer by USBDEVFS_BULK.
func usbTransfer(f *os.File, endpoint uint32, data []byte, timeout time.Duration) ([]byte, error) {
	t := struct {
		endpoint, length, timeout uint32
		data                      *byte
	}{endpoint, uint32(len(data)), uint32(timeout.Milliseconds()), &data[0]}
	n, _, e := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), 3<<30|unsafe.Sizeof(t)<<16|'U'<<8|2, uintptr(unsafe.Pointer(&t)))
	if e != 0 {
		return nil, e
	}
	return data[:n], nil
}
