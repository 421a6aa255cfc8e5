package qemutests

import (
	"errors"
	"io"
	"net"
	"net/netip"

	"ringo/network/ether"
	"ringo/network/qemunet"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

const (
	// LANServer is the address on a LAN of a server that sends back what it gets, on lanPort.
	LANServer = "10.9.0.1"
	lanPort   = 7000
)

// LAN is a network that joins emulated machines, on which they find a server.
type LAN struct {
	*qemunet.LAN
	Server *stack.Stack
}

// newLAN makes a network without machines.
func newLAN() (*LAN, error) {
	wires, err := qemunet.New()
	if err != nil {
		return nil, err
	}
	l := &LAN{LAN: wires}
	l.Server, err = l.AddHost("server", ether.MAC{2, 0, 0, 9, 0, 1}, 0, netip.MustParsePrefix(LANServer+"/24"))
	if err != nil {
		return nil, errors.Join(err, wires.Close())
	}
	echo, err := l.Server.Listen(lanPort)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	go serveEach(echo, func(c net.Conn) { _, _ = io.Copy(c, c) })
	return l, nil
}

// AddHost connects a TCP/IP stack to a VLAN; 0 is the untagged network.
func (l *LAN) AddHost(name string, mac ether.MAC, vlan uint16, address netip.Prefix) (*stack.Stack, error) {
	port, err := l.Add(vswitch.PortConfig{Name: name, MAC: mac, VLAN: vlan})
	if err != nil {
		return nil, err
	}
	return stack.New(stack.Config{Link: port, MAC: mac, Name: name, Addresses: []netip.Prefix{address}})
}

// serveEach serves connections until the listener is closed.
func serveEach(l net.Listener, serve func(net.Conn)) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			serve(c)
		}()
	}
}

// Close ends the server and all connections.
func (l *LAN) Close() error { return errors.Join(l.LAN.Close(), l.Server.Close()) }
