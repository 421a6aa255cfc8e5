package cases

import (
	"context"
	"fmt"

	v1 "ringo/api/v1"

	qt "ringo/qemu-tests"
)

// nodesUEFI fails a VM with UEFI firmware over, whose guest counts its starts in a UEFI variable.
func nodesUEFI(files map[string]qt.Source, disks []string) qt.Case {
	s := poolCluster(files, disks)
	s.Name, s.About = "nodes-uefi", "a UEFI VM keeps its variables and its data when its node loses the power or the network"
	s.Memory, s.Timeout, s.Arrays = "1G", 2*s.Timeout, []string{qt.Tgt, qt.Tgt}
	s.Files = map[string]qt.Source{"cd": guestCD(files, "uefi-variable,durable")}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		r := &poolRun{ctx: ctx, nodes: nodes, define: bootCDByUEFI}
		starts := 0
		r.started = func() error {
			found, err := r.number("RINGO-STARTS")
			starts++
			if err == nil && found != starts {
				err = fmt.Errorf("start %d on %s is number %d by the UEFI variable", starts, r.at.Name, found)
			}
			return err
		}
		return r.run(twoArrays(), (*poolRun).loseNode, (*poolRun).isolate)
	}
	return s
}

// guestCD is a CD with the tests' Linux, which runs some checks.
func guestCD(files map[string]qt.Source, checks string) qt.Source {
	return qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test="+checks+"\ninitrd /initramfs\nboot", files)
}

// bootCDByUEFI has a VM of guestOn boot from the bundle's file cd.
func bootCDByUEFI(vm *v1.Definition) {
	vm.Firmware = "uefi"
	vm.Memory = 256 << 20
	vm.Kernel = ""
	vm.Initrd = ""
	vm.Cmdline = ""
	vm.Disks = append(vm.Disks, v1.DefinedDisk{Image: "cd", ReadOnly: true})
}
