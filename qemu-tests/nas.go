package qemutests

import (
	"errors"
	"os"

	"ringo/network/qemunet"
	"ringo/testkit/targettest"
)

// NAS is a Linux VM on a LAN that serves NFS.
type NAS struct {
	*targettest.VM
	dir string
}

// StartNAS boots a NAS with an address on the node's LAN, and runs commands of
// qemu-tests/targetinit on it. A LAN can have only one NAS at a time.
func (n *Managed) StartNAS(address string, commands ...string) (*NAS, error) {
	dir, err := os.MkdirTemp("", "ringo-nas")
	if err != nil {
		return nil, err
	}
	vm, err := targettest.BootNAS(n.Build, dir, "1G", n.LAN.Arguments(qemunet.Machines-1)...)
	if errors.Is(err, targettest.ErrNoVM) {
		err = errors.Join(ErrAbsent, err)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	nas := &NAS{vm, dir}
	for _, command := range append([]string{"address " + address}, commands...) {
		if err := vm.Run(command); err != nil {
			nas.Close()
			return nil, err
		}
	}
	return nas, nil
}

// Close ends the VM, and removes its disk.
func (n *NAS) Close() {
	n.VM.Close()
	_ = os.RemoveAll(n.dir)
}
