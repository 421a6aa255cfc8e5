package main

import (
	"net/netip"
	"syscall"
	"unsafe"
)

// rtentry is struct rtentry of Linux.
type rtentry struct {
	_                          uintptr
	destination, gateway, mask syscall.RawSockaddrInet4
	flags                      uint16
	_                          [7]uintptr
}

// setGateway adds the default route.
func setGateway(a netip.Addr) error {
	s, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(s)
	zero := syscall.RawSockaddrInet4{Family: syscall.AF_INET}
	r := rtentry{destination: zero, gateway: zero, mask: zero, flags: syscall.RTF_UP | syscall.RTF_GATEWAY}
	r.gateway.Addr = a.As4()
	if _, _, e := syscall.Syscall(syscall.SYS_IOCTL, uintptr(s), syscall.SIOCADDRT, uintptr(unsafe.Pointer(&r))); e != 0 {
		return e
	}
	return nil
}
