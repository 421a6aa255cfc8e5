package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"
)

const (
	netPort  = "7000"
	netBytes = 8 << 20
	pings    = 200
)

// checkNetwork talks with another guest that does the same. The command line's
// ringo.net=OWN/BITS,PEER says which addresses the two have.
func checkNetwork() error {
	own, peer, err := netAddresses()
	if err != nil {
		return err
	}
	if err := configure("eth0", own); err != nil {
		return err
	}
	if own.Addr().Less(peer) {
		l, err := net.Listen("tcp4", ":"+netPort)
		if err != nil {
			return err
		}
		defer l.Close()
		c, err := l.Accept()
		if err != nil {
			return err
		}
		return talk(c, 1, 2)
	}
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		c, err := net.DialTimeout("tcp4", net.JoinHostPort(peer.String(), netPort), 5*time.Second)
		if err == nil {
			return talk(c, 2, 1)
		}
		if time.Now().After(end) {
			return err
		}
	}
}

// netAddresses reads the command line.
func netAddresses() (own netip.Prefix, peer netip.Addr, err error) {
	a, b, ok := strings.Cut(cmdlineValue("ringo.net"), ",")
	if !ok {
		return own, peer, errors.New("the command line has no ringo.net=OWN/BITS,PEER")
	}
	own, err1 := netip.ParsePrefix(a)
	peer, err2 := netip.ParseAddr(b)
	return own, peer, errors.Join(err1, err2)
}

// configure gives a NIC its address and turns it on.
func configure(name string, a netip.Prefix) error {
	s, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(s)
	ip := a.Addr().As4()
	mask := [4]byte(net.CIDRMask(a.Bits(), 32))
	if err := interfaceAddress(s, name, syscall.SIOCSIFADDR, ip); err != nil {
		return fmt.Errorf("address of %s: %w", name, err)
	}
	if err := interfaceAddress(s, name, syscall.SIOCSIFNETMASK, mask); err != nil {
		return fmt.Errorf("mask of %s: %w", name, err)
	}
	return interfaceUp(s, name)
}

// talk sends the stream for the seed mine while it receives the stream for the
// seed theirs. It then exchanges single bytes back and forth.
func talk(c net.Conn, mine, theirs uint64) error {
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		return err
	}
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(c, io.LimitReader(stream(mine), netBytes))
		sent <- err
	}()
	got, want := sha256.New(), sha256.New()
	if _, err := io.CopyN(got, c, netBytes); err != nil {
		return fmt.Errorf("receiving: %w", err)
	}
	_, _ = io.CopyN(want, stream(theirs), netBytes)
	if err := <-sent; err != nil {
		return fmt.Errorf("sending: %w", err)
	}
	if [32]byte(got.Sum(nil)) != [32]byte(want.Sum(nil)) {
		return errors.New("the bytes that came are not those that were sent")
	}
	return pingPong(c, mine == 1)
}

// pingPong sends a byte and waits for it, many times.
func pingPong(c net.Conn, first bool) error {
	var b [1]byte
	for i := range pings {
		b[0] = byte(i)
		if first {
			if _, err := c.Write(b[:]); err != nil {
				return err
			}
		}
		if _, err := io.ReadFull(c, b[:]); err != nil {
			return err
		}
		if b[0] != byte(i) {
			return fmt.Errorf("byte %d came as %d", i, b[0])
		}
		if !first {
			if _, err := c.Write(b[:]); err != nil {
				return err
			}
		}
	}
	return nil
}

// stream is an endless row of bytes that a seed makes.
func stream(seed uint64) io.Reader {
	return rand.NewChaCha8([32]byte{byte(seed)})
}
