package main

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"
)

const (
	speedPort   = 7001
	packetBytes = 64
	pieceBytes  = 64 << 10
)

// checkNetSpeed measures a network of two guests. ringo.net=OWN/BITS,PEER gives
// their addresses. ringo.speed=MIB,TRIPS gives how much one sends to the other
// by TCP, and how many UDP round trips follow. The guest with the lower address
// answers. The other may be behind NAT.
func checkNetSpeed() error {
	own, peer, err := netAddresses()
	if err != nil {
		return err
	}
	mib, trips, err := speedOption()
	if err != nil {
		return err
	}
	if err := configure("eth0", own); err != nil {
		return err
	}
	udp, err := openSocket(syscall.SOCK_DGRAM, own.Addr())
	if err != nil {
		return err
	}
	defer syscall.Close(udp)
	tcp, err := openSocket(syscall.SOCK_STREAM, own.Addr())
	if err != nil {
		return err
	}
	defer syscall.Close(tcp)
	if own.Addr().Less(peer) {
		return errors.Join(drink(tcp, mib+1), echo(udp, trips+warmTrips))
	}
	if err := routeTo(peer, own); err != nil {
		return err
	}
	if err := syscall.Connect(udp, socketAddress(peer)); err != nil {
		return err
	}
	return errors.Join(pour(tcp, peer, mib), travel(udp, trips))
}

// routeTo makes a peer reachable. One in another subnet is behind a gateway, which has the first address of the guest's.
func routeTo(peer netip.Addr, own netip.Prefix) error {
	if own.Contains(peer) {
		return nil
	}
	return setGateway(own.Masked().Addr().Next())
}

func socketAddress(a netip.Addr) syscall.Sockaddr {
	return &syscall.SockaddrInet4{Port: speedPort, Addr: a.As4()}
}

// openSocket makes a socket with the port that both guests use.
func openSocket(kind int, own netip.Addr) (int, error) {
	s, err := syscall.Socket(syscall.AF_INET, kind, 0)
	if err != nil {
		return -1, err
	}
	if err := syscall.Bind(s, socketAddress(own)); err != nil {
		syscall.Close(s)
		return -1, fmt.Errorf("port %d of %v: %w", speedPort, own, err)
	}
	return s, nil
}

// drink takes some MiB of a connection, and says after the first and the last that they
// are there.
func drink(s, mib int) error {
	if err := syscall.Listen(s, 1); err != nil {
		return err
	}
	c, _, err := syscall.Accept(s)
	if err != nil {
		return err
	}
	defer syscall.Close(c)
	p := make([]byte, pieceBytes)
	for _, n := range []int{1, mib - 1} {
		for left := n << 20; left > 0; {
			got, err := rawRead(c, p[:min(left, len(p))])
			if err != nil {
				return err
			}
			left -= got
		}
		if _, err := rawWrite(c, p[:1]); err != nil {
			return err
		}
	}
	return nil
}

// pour sends one MiB to warm up, and then the mib MiB that are measured.
func pour(s int, peer netip.Addr, mib int) error {
	end := time.Now().Add(2 * time.Minute)
	for {
		err := syscall.Connect(s, socketAddress(peer))
		if err == nil {
			break
		}
		if time.Now().After(end) {
			return fmt.Errorf("connecting to %v: %w", peer, err)
		}
		time.Sleep(50 * time.Millisecond) // the peer does not listen yet
	}
	p := make([]byte, pieceBytes)
	start := uint64(0)
	for _, n := range []int{1, mib} {
		start = tsc()
		for left := n << 20; left > 0; {
			sent, err := rawWrite(s, p[:min(left, len(p))])
			if err != nil {
				return err
			}
			left -= sent
		}
		if _, err := rawRead(s, p[:1]); err != nil {
			return err
		}
	}
	speedRow("net-tcp-mib", tsc()-start, mib)
	return nil
}

// warmTrips are not measured.
const warmTrips = 200

func echo(s, trips int) error {
	p := make([]byte, packetBytes)
	_, peer, err := syscall.Recvfrom(s, p, syscall.MSG_PEEK)
	if err == nil {
		err = syscall.Connect(s, peer)
	}
	if err != nil {
		return err
	}
	for range trips {
		if _, err := rawRead(s, p); err != nil {
			return err
		}
		if _, err := rawWrite(s, p); err != nil {
			return err
		}
	}
	return nil
}

func travel(s, trips int) error {
	p := make([]byte, packetBytes)
	start := uint64(0)
	for _, n := range []int{warmTrips, trips} {
		start = tsc()
		for range n {
			if _, err := rawWrite(s, p); err != nil {
				return err
			}
			if _, err := rawRead(s, p); err != nil {
				return err
			}
		}
	}
	speedRow("net-round-trip", tsc()-start, trips)
	return nil
}
