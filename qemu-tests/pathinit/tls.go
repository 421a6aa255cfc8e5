//go:build linux

package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"

	"ringo/qemu-tests/pathspeed"
)

// MiB that are sent before the measurement, and in it.
const warmMiB, sentMiB = 4, 16

var receiver = net.JoinHostPort(pathspeed.Address(2), "443")

// sendTLS sends to the machine that runs receiveTLS.
func sendTLS(pathspeed.Options) error {
	c, err := pathspeed.Await(func() (*tls.Conn, error) {
		return tls.Dial("tcp", receiver, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	})
	if err != nil {
		return err
	}
	defer c.Close()
	return measureTLS(c, "send-mib", c.Write, c.Read)
}

func receiveTLS(pathspeed.Options) error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	own, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err != nil {
		return err
	}
	l, err := tls.Listen("tcp", receiver, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{own}, PrivateKey: private}}})
	if err != nil {
		return err
	}
	c, err := l.Accept()
	if err != nil {
		return err
	}
	if err := measureTLS(c.(*tls.Conn), "receive-mib", func(b []byte) (int, error) { return io.ReadFull(c, b) }, c.Write); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, c) // until the sender has its answer
	return err
}

// measureTLS moves MiB after MiB, and then a byte the other way, which says that all have arrived.
func measureTLS(c *tls.Conn, row string, move, confirm func([]byte) (int, error)) error {
	buf := make([]byte, pathspeed.MiB)
	_, _ = rand.Read(buf) // it never fails
	transfer := func(mib int) (err error) {
		for range mib {
			if _, err := move(buf); err != nil {
				return err
			}
		}
		_, err = confirm(buf[:1])
		return err
	}
	err := transfer(warmMiB)
	ticks, failure := pathspeed.Meter(busyTicks).Ticks(func() error { return transfer(sentMiB) })
	if err := errors.Join(err, failure); err != nil {
		return err
	}
	if suite := c.ConnectionState().CipherSuite; suite != tls.TLS_AES_128_GCM_SHA256 {
		return fmt.Errorf("the cipher is %s, which nodes do not use on this processor", tls.CipherSuiteName(suite))
	}
	pathspeed.PrintRow(row, ticks, sentMiB)
	return nil
}
