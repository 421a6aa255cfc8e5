package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"

	"ringo/qemu-tests/pathspeed"
	"ringo/testkit/targettest"
)

// serveNVMet starts Linux's NVMe/TCP target in a VM, behind a relay on this
// machine. Through the relay, an initiator talks to this machine's TCP stack,
// as it does with tgt, and not to the stack of QEMU's user network.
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
	go relayAll(listener, vm.Portals[0], nvmePDU)
	return name, func() {
		_ = listener.Close()
		end()
	}, nil
}

func nvmePDU(header []byte) int { return int(binary.LittleEndian.Uint32(header[4:])) }
