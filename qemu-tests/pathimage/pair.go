package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/cluster/agent/link"
	"ringo/node/network"
	"ringo/qemu-tests/pathspeed"
)

// Ports of the second node.
const (
	logPort = 7001 + iota
	meterPort
	linkPort
)

// isFirst reports whether this is the node that sends the requests.
func (m *machine) isFirst() bool { return m.options["address"] == pathspeed.Address(1) }

func secondAt(port int) string { return net.JoinHostPort(pathspeed.Address(2), strconv.Itoa(port)) }

// meet makes a connection from the first node to a port of the second.
func (m *machine) meet(port int) (net.Conn, error) {
	if m.isFirst() {
		return pathspeed.Await(func() (net.Conn, error) {
			return m.networks.Dial(context.Background(), bundle.RoleHeartbeat, "tcp", secondAt(port))
		})
	}
	l, err := m.networks.Listen(bundle.RoleHeartbeat, uint16(port))
	if err != nil {
		return nil, err
	}
	return l.Accept()
}

// bothMeters adds the second node's ticks to the first one's.
func bothMeters(second net.Conn) pathspeed.Meter {
	return func() uint64 {
		var b [8]byte
		_, err := second.Write(b[:1])
		if err == nil {
			_, err = io.ReadFull(second, b[:])
		}
		if err != nil {
			panic(fmt.Errorf("the second node's meter: %w", err))
		}
		return busyTicks() + binary.LittleEndian.Uint64(b[:])
	}
}

// serveMeter answers bothMeters.
func serveMeter(first net.Conn) error {
	for b := make([]byte, 8); ; {
		if _, err := first.Read(b[:1]); err != nil {
			return err
		}
		if _, err := first.Write(binary.LittleEndian.AppendUint64(b[:0], busyTicks())); err != nil {
			return err
		}
	}
}

// startLinks makes the TLS connections for block requests, as package member does.
func (m *machine) startLinks(serve func(string, net.Conn)) (*link.Links, net.Listener, error) {
	k, err := keys.Parse(m.bundle.Keys())
	if err != nil {
		return nil, nil, err
	}
	own, err := k.Certificate()
	if err != nil {
		return nil, nil, err
	}
	listener, err := m.networks.Listen(bundle.RoleHeartbeat, linkPort)
	return link.New(link.Config{
		Keys: link.Keys{Name: k.Name, Certificate: own, Authority: k.Authority, Time: k.Now}, Cluster: clusterID, Stream: serve, Log: logf,
		Addresses: func(node string) []string {
			return []string{net.JoinHostPort(pathspeed.Address(nodeNumbers[node]), strconv.Itoa(linkPort))}
		},
		DialStream: func(ctx context.Context, address string) (net.Conn, error) {
			return m.networks.Dial(ctx, bundle.RoleHeartbeat, network.Bulk, address)
		},
	}), listener, err
}
