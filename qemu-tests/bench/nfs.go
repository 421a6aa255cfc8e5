package main

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"

	"ringo/qemu-tests/pathspeed"
	"ringo/storage/nfs/lun"
	"ringo/storage/share"
	"ringo/testkit/targettest"
)

const nfsInitrd = "cache/initramfs-nfs-client.cpio"

// serveNFS starts Linux's NFS server with a LUN in a VM, behind a relay as in serveNVMet.
func serveNFS(build string) (target string, stop func(), err error) {
	const export = "/srv/bench"
	dir, err := os.MkdirTemp("", "ringo-nas")
	if err != nil {
		return "", nil, err
	}
	vm, err := targettest.StartNAS(build, dir, "512M")
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	end := func() {
		vm.Close()
		_ = os.RemoveAll(dir)
	}
	// Only with async does the emulated server keep up. It does not change what
	// the clients send.
	if err = errors.Join(vm.Run("nfsd"), vm.Run("export "+export+" * rw,async,insecure,no_root_squash")); err == nil {
		c := lun.Config{Share: share.Config{Address: share.Address{Host: "nas", Path: export}, Dial: vm.Dial}, Number: 1, Silence: share.DefaultTimeout}
		_, err = lun.Create(context.Background(), c, pathspeed.Region)
	}
	var listener net.Listener
	if err == nil {
		listener, err = net.Listen("tcp4", net.JoinHostPort(pathspeed.TargetAddress, "2049"))
	}
	if err != nil {
		end()
		return "", nil, err
	}
	go relayAll(listener, vm.Portals[0], rpcFragment)
	return export, func() {
		_ = listener.Close()
		end()
	}, nil
}

func rpcFragment(header []byte) int { return 4 + int(binary.BigEndian.Uint32(header)&^(1<<31)) }
