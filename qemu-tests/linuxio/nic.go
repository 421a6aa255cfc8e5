package linuxio

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// StartNIC gives eth0 an IPv4 address and an MTU, and brings it up.
func StartNIC(address netip.Addr, mtu int) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	r, err := unix.NewIfreq("eth0")
	if err != nil {
		return err
	}
	if err := errors.Join(r.SetInet4Addr(address.AsSlice()), unix.IoctlIfreq(socket, unix.SIOCSIFADDR, r)); err != nil {
		return fmt.Errorf("address of eth0: %w", err)
	}
	r.SetUint32(uint32(mtu))
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFMTU, r); err != nil {
		return fmt.Errorf("MTU of eth0: %w", err)
	}
	r.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, r)
}
