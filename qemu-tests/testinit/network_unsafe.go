package main

import (
	"syscall"
	"unsafe"
)

// ifreq is struct ifreq of Linux: a name, and here a struct sockaddr_in or flags.
type ifreq struct {
	name    [syscall.IFNAMSIZ]byte
	family  uint16 // or the flags
	port    uint16
	address [4]byte
	_       [16]byte
}

func (r *ifreq) do(socket int, request uintptr) error {
	_, _, e := syscall.Syscall(syscall.SYS_IOCTL, uintptr(socket), request, uintptr(unsafe.Pointer(r)))
	if e != 0 {
		return e
	}
	return nil
}

// interfaceAddress sets one of the addresses of a NIC.
func interfaceAddress(socket int, name string, request uintptr, a [4]byte) error {
	r := ifreq{family: syscall.AF_INET, address: a}
	copy(r.name[:], name)
	return r.do(socket, request)
}

// interfaceUp turns a NIC on.
func interfaceUp(socket int, name string) error {
	r := ifreq{family: syscall.IFF_UP | syscall.IFF_RUNNING}
	copy(r.name[:], name)
	return r.do(socket, syscall.SIOCSIFFLAGS)
}
