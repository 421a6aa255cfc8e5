//go:build linux

package main

import (
	"encoding/binary"
	"errors"
	"net"
	"slices"

	"golang.org/x/sys/unix"
)

// From Linux's if_bridge.h.
const (
	bridgeFlags    = 0 // IFLA_BRIDGE_FLAGS
	bridgeVLANInfo = 2 // IFLA_BRIDGE_VLAN_INFO
	bridgeSelf     = 2 // BRIDGE_FLAGS_SELF
)

// attribute encodes a netlink attribute.
func attribute(kind uint16, parts ...[]byte) []byte {
	data := slices.Concat(parts...)
	return slices.Concat(u16(4+len(data)), u16(int(kind)), data, make([]byte, -len(data)&3))
}

func u16(n int) []byte     { return binary.NativeEndian.AppendUint16(nil, uint16(n)) }
func u32(n int) []byte     { return binary.NativeEndian.AppendUint32(nil, uint32(n)) }
func text(s string) []byte { return append([]byte(s), 0) }

// indexOf returns a NIC's interface index. For an unknown NIC it returns -1,
// which the kernel refuses.
func indexOf(name string) int {
	nic, err := net.InterfaceByName(name)
	if err != nil {
		return -1
	}
	return nic.Index
}

// changeLink sends a request about a link to rtnetlink, and waits for its acknowledgement.
func changeLink(request, flags int, family byte, index int, attributes ...[]byte) error {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	body := slices.Concat([]byte{family, 0, 0, 0}, u32(index), u32(0), u32(0), slices.Concat(attributes...))
	message := slices.Concat(u32(unix.SizeofNlMsghdr+len(body)), u16(request), u16(flags|unix.NLM_F_REQUEST|unix.NLM_F_ACK), u32(1), u32(0), body)
	if _, err := unix.Write(socket, message); err != nil {
		return err
	}
	answer := make([]byte, 4096)
	if n, err := unix.Read(socket, answer); err != nil || n < unix.SizeofNlMsghdr+4 {
		return errors.Join(errors.New("netlink has not acknowledged"), err)
	}
	if code := int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:])); code != 0 {
		return unix.Errno(-code)
	}
	return nil
}

// addLink makes a virtual NIC of a kind. data are the attributes of that kind.
func addLink(name, kind string, data []byte, attributes ...[]byte) error {
	info := attribute(unix.IFLA_LINKINFO, attribute(unix.IFLA_INFO_KIND, text(kind)), attribute(unix.IFLA_INFO_DATA, data))
	return changeLink(unix.RTM_NEWLINK, unix.NLM_F_CREATE|unix.NLM_F_EXCL, unix.AF_UNSPEC, 0, append(attributes, attribute(unix.IFLA_IFNAME, text(name)), info)...)
}

// setBridgeVLAN adds a tagged VLAN to a port of the bridge or to the bridge itself, or removes it.
func setBridgeVLAN(nic string, vlan int, on bool) error {
	request, spec := unix.RTM_DELLINK, attribute(bridgeVLANInfo, u16(0), u16(vlan))
	if on {
		request = unix.RTM_SETLINK
	}
	if nic == bridgeName {
		spec = append(attribute(bridgeFlags, u16(bridgeSelf)), spec...)
	}
	return changeLink(request, 0, unix.AF_BRIDGE, indexOf(nic), attribute(unix.IFLA_AF_SPEC, spec))
}
