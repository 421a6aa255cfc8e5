package linuxio

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// StartNIC gives a NIC an IPv4 address and an MTU, and brings it up.
func StartNIC(name string, address netip.Addr, mtu int) error {
	if err := configure(name, unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(address.AsSlice()) }); err != nil {
		return fmt.Errorf("address of %s: %w", name, err)
	}
	if err := configure(name, unix.SIOCSIFMTU, func(r *unix.Ifreq) error {
		r.SetUint32(uint32(mtu))
		return nil
	}); err != nil {
		return fmt.Errorf("MTU of %s: %w", name, err)
	}
	return SetNICFlags(name, unix.IFF_UP)
}

// SetNICFlags replaces the flags of a NIC, such as IFF_UP.
func SetNICFlags(name string, flags uint16) error {
	return configure(name, unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error {
		r.SetUint16(flags)
		return nil
	})
}

// configure makes an ioctl on a NIC.
func configure(name string, request uint, fill func(*unix.Ifreq) error) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	r, err := unix.NewIfreq(name)
	if err == nil {
		err = fill(r)
	}
	if err != nil {
		return err
	}
	return unix.IoctlIfreq(socket, request, r)
}
