package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"slices"
)

// framing returns the length of a message, given its first 8 bytes.
type framing func(header []byte) int

// relayAll relays each connection of a listener to the target at portal.
func relayAll(listener net.Listener, portal string, length framing) {
	for {
		c, err := listener.Accept()
		if err != nil {
			return
		}
		go relay(c, portal, length)
	}
}

// relay joins an initiator's connection with a new one to the target, until either ends.
func relay(initiator net.Conn, portal string, length framing) {
	defer initiator.Close()
	target, err := net.Dial("tcp4", portal)
	if err != nil {
		return
	}
	go func() {
		defer target.Close()
		_, _ = io.Copy(target, initiator)
	}()
	_ = copyPDUs(initiator, target, length) // the initiator reports a lost connection
}

// copyPDUs writes each message in one piece, however it arrives.
func copyPDUs(to io.Writer, from io.Reader, length framing) error {
	const header, longest = 8, 16 << 20
	r := bufio.NewReader(from)
	var pdu []byte
	for {
		h, err := r.Peek(header)
		if err != nil {
			return err
		}
		n := length(h)
		if n < header || n > longest {
			return fmt.Errorf("a PDU of %d bytes", n)
		}
		pdu = slices.Grow(pdu[:0], n)[:n]
		if _, err := io.ReadFull(r, pdu); err != nil {
			return err
		}
		if _, err := to.Write(pdu); err != nil {
			return err
		}
	}
}
