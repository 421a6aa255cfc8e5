package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"

	"ringo/qemu-tests/pathspeed"
	"ringo/testkit/targettest"
)

// serveNVMet starts Linux's NVMe/TCP target in a VM, behind a relay on this machine. So an
// initiator talks to the same TCP as with tgt, and not to that of QEMU's user network.
func serveNVMet(build string) (target string, stop func(), err error) {
	const name = "nqn.2026-01.org.example:bench"
	dir, err := os.MkdirTemp("", "ringo-san")
	if err != nil {
		return "", nil, err
	}
	vm, err := targettest.StartVM(build, dir, "vmlinuz-nvmet", "nvmet", 4420)
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	end := func() {
		vm.Close()
		_ = os.RemoveAll(dir)
	}
	var listener net.Listener
	if err = vm.Run(fmt.Sprint("create ", name, " ", pathspeed.Region)); err == nil {
		listener, err = net.Listen("tcp4", net.JoinHostPort(pathspeed.TargetAddress, pathspeed.NVMePort))
	}
	if err != nil {
		end()
		return "", nil, err
	}
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(c, vm.Portals[0])
		}
	}()
	return name, func() { _ = listener.Close(); end() }, nil
}

// relay joins an initiator's connection with a new one to the target, until either ends.
func relay(initiator net.Conn, portal string) {
	defer initiator.Close()
	target, err := net.Dial("tcp4", portal)
	if err != nil {
		return
	}
	go func() {
		defer target.Close()
		_, _ = io.Copy(target, initiator)
	}()
	_ = copyPDUs(initiator, target) // the initiator reports a lost connection
}

// copyPDUs writes each NVMe/TCP PDU in one piece, however it arrives.
func copyPDUs(to io.Writer, from io.Reader) error {
	const header, longest = 8, 16 << 20
	r := bufio.NewReader(from)
	var pdu []byte
	for {
		h, err := r.Peek(header)
		if err != nil {
			return err
		}
		n := int(binary.LittleEndian.Uint32(h[4:]))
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
