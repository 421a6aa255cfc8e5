//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
)

const (
	bridgeName = "br0"
	switchMTU  = 9000
)

// vlanSwitch is Linux's bridge with VLAN filtering, whose ports are LACP bonds. LIO is the array behind it.
type vlanSwitch struct{ lio }

func (s *vlanSwitch) modules() []string { return append(s.lio.modules(), modules.Switch()...) }

// start makes a bridge without a native VLAN, which sends nothing by itself.
func (s *vlanSwitch) start() error {
	return errors.Join(
		s.lio.start(), os.MkdirAll("/proc", 0o555), unix.Mount("proc", "/proc", "proc", 0, ""),
		set("/proc/sys/net/ipv6/conf/default", "disable_ipv6", "1"), set("/proc/sys/net/ipv6/conf/all", "disable_ipv6", "1"),
		set("/proc/sys/net/ipv4/conf/all", "arp_ignore", "1"), // answer ARP for an address only in its own VLAN
		addLink(bridgeName, "bridge", slices.Concat(
			attribute(unix.IFLA_BR_VLAN_FILTERING, []byte{1}), attribute(unix.IFLA_BR_VLAN_DEFAULT_PVID, u16(0)), attribute(unix.IFLA_BR_MCAST_SNOOPING, []byte{0}),
		), attribute(unix.IFLA_ADDRESS, []byte{2, 0, 0, 0x0b, 0xff, 0xff})),
		linuxio.StartNIC(bridgeName, netip.IPv4Unspecified(), switchMTU),
	)
}

func (s *vlanSwitch) command(words []string) error {
	switch {
	case is(words, "trunk", 3):
		return errors.Join(createBond(words[1], "802.3ad", netip.IPv4Unspecified(), switchMTU, words[2:]),
			changeLink(unix.RTM_SETLINK, 0, unix.AF_UNSPEC, indexOf(words[1]), attribute(unix.IFLA_MASTER, u32(indexOf(bridgeName)))))
	case is(words, "allow", 2), is(words, "deny", 2):
		vlan, err := strconv.Atoi(words[2])
		if err != nil {
			return err
		}
		return setBridgeVLAN(words[1], vlan, words[0] == "allow")
	case is(words, "mtu", 2):
		return set(netDir+"/"+words[1], "mtu", words[2])
	case is(words, "address", 2):
		return addAddress(words[1], words[2])
	case is(words, "await", 1):
		for connect(words[1], 1, 5*time.Second) != nil { // the caller limits the time
			time.Sleep(200 * time.Millisecond)
		}
		return nil
	case is(words, "echo", 1):
		return serve(words[1], func(c net.Conn) { _, _ = io.Copy(c, c) })
	case is(words, "forward", 2):
		return serve(words[1], func(c net.Conn) { forward(c, words[2]) })
	}
	return s.lio.command(words)
}

// addAddress gives the switch an address in a VLAN, with the prefix length of its class.
func addAddress(id, address string) error {
	vlan, badVLAN := strconv.Atoi(id)
	ip, badAddress := netip.ParseAddr(address)
	if err := errors.Join(badVLAN, badAddress); err != nil {
		return err
	}
	name := "vlan" + id
	return errors.Join(setBridgeVLAN(bridgeName, vlan, true),
		addLink(name, "vlan", attribute(unix.IFLA_VLAN_ID, u16(vlan)), attribute(unix.IFLA_LINK, u32(indexOf(bridgeName)))),
		linuxio.StartNIC(name, ip, switchMTU))
}

// serve handles the connections to a TCP port from now on.
func serve(port string, handle func(net.Conn)) error {
	l, err := net.Listen("tcp4", ":"+port)
	if err != nil {
		return fmt.Errorf("port %s: %w", port, err)
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				handle(c)
			}()
		}
	}()
	return nil
}

// forward joins a connection to a new one, until either ends.
func forward(c net.Conn, to string) {
	server, err := net.Dial("tcp4", to)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, c)
	}()
	_, _ = io.Copy(c, server)
}
