package cases

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

const (
	ledgerAddress = "10.9.0.2"
	ledgerCheck   = "ledger ringo.net=" + ledgerAddress + "/24," + qt.LANServer
)

// nodesFaultTolerant cut the power of a fault-tolerant VM's node, twice.
func nodesFaultTolerant(files map[string]qt.Source, disks []string) []qt.Case {
	all := []qt.Case{
		ftCase("nodes-ft", "Linux with 2 vCPUs keeps a TCP connection and its flushed blocks through two power cuts", files, disks,
			func(*qt.Case, *v1.Definition) {}),
		ftCase("nodes-ft-uefi", "the same with UEFI and a TPM", files, disks, func(s *qt.Case, vm *v1.Definition) {
			s.Timeout *= 2
			s.Files, vm.TPM = map[string]qt.Source{"cd": madeOnce(guestCD(files, ledgerCheck))}, new(true)
			bootCDByUEFI(vm)
		}),
	}
	for _, bus := range []string{"pvscsi", "virtio-scsi"} {
		all = append(all, ftCase("nodes-ft-"+bus, "the same with a vmxnet3, and a disk on "+bus, otherDevicesLinux(), disks, func(_ *qt.Case, vm *v1.Definition) {
			vm.Memory, vm.Cmdline = 160<<20, otherDevicesOption+" "+vm.Cmdline
			vm.Disks[0].Bus, vm.NICs[0].Model = bus, "vmxnet3"
		}))
	}
	return all
}

func ftCase(name, about string, files map[string]qt.Source, disks []string, change func(*qt.Case, *v1.Definition)) qt.Case {
	s := poolCluster(files, disks)
	s.Name, s.About = name, about
	s.Memory, s.Arrays = "1G", []string{qt.Tgt, qt.Tgt}
	vm := guestOn(clusterVM, v1.DefinedDisk{Volume: poolVolume}, ledgerCheck)
	vm.VCPUs, vm.NICs[0].Network = 2, "wire"
	change(&s, &vm)
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		r := &ftRun{tpmRun: tpmRun{poolRun{ctx: ctx, nodes: nodes}}, vm: vm, fail: fail}
		err := r.take(r.start, r.connect, r.protect, r.cutPower, r.restorePower, r.cutPower, r.disconnect)
		return errors.Join(context.Cause(ctx), err)
	}
	return s
}

// madeOnce builds a medium only once, so that all nodes get the same bytes. The
// medium contains the time at which it was built.
func madeOnce(s qt.Source) qt.Source {
	var data []byte
	return qt.Source{Archive: func(l qt.Lab) (_ []byte, err error) {
		if data == nil {
			data, err = l.Read(s)
		}
		return data, err
	}}
}

// ftRun plays both the administrator and the client of the guest's check
// "ledger".
type ftRun struct {
	tpmRun
	vm   v1.Definition
	off  *qt.Managed // the node without power, or nil
	fail context.CancelCauseFunc

	answers atomic.Uint64
	done    atomic.Bool // tells the client to close its connection
}

func (r *ftRun) start() (err error) {
	r.at = r.nodes[0]
	if err := gather(r.ctx, r.nodes); err != nil {
		return err
	}
	if _, err := r.at.Pools().Create(r.ctx, v1.NewClusterPool{Name: poolName, LUNs: twoArrays()}); err != nil {
		return err
	}
	if err := r.at.Volumes().Create(r.ctx, poolVolume, 8<<20); err != nil {
		return err
	}
	if _, err := r.at.VMs().Create(r.ctx, r.vm); err != nil {
		return err
	}
	if err := r.ringoctl("vm protect "+clusterVM, "vm start "+clusterVM); err != nil {
		return err
	}
	r.at, err = awaitRunning(r.ctx, r.nodes, clusterVM, "")
	return err
}

func (r *ftRun) connect() error {
	if err := r.at.AwaitOutput(r.ctx, clusterVM, "RINGO-LEDGER-READY"); err != nil {
		return err
	}
	c, err := r.at.LAN.Server.Dial(r.ctx, "tcp", ledgerAddress+":7000")
	if err != nil {
		return err
	}
	go func() {
		defer c.Close()
		if err := r.converse(c); err != nil {
			r.fail(fmt.Errorf("the connection, after %d answers: %w", r.answers.Load(), err))
		}
	}()
	return r.answered()
}

// converse queries the guest until done is set. It fails unless each answer
// follows from the previous one.
func (r *ftRun) converse(c net.Conn) error {
	type answer struct {
		block, previous, tag uint64
		pcr                  string
	}
	var last, next answer
	for lines := bufio.NewReader(c); !r.done.Load(); last = next {
		if _, err := fmt.Fprintln(c); err != nil {
			return err
		}
		if _, err := fmt.Fscanln(lines, &next.block, &next.previous, &next.tag, &next.pcr); err != nil {
			return err
		}
		if next.block != last.block+1 || next.previous != last.tag || last.pcr != "" && next.pcr != last.pcr {
			return fmt.Errorf("%+v follows %+v", next, last)
		}
		if r.vm.TPM != nil && (next.pcr == "none" || strings.Trim(next.pcr, "0") == "") {
			return fmt.Errorf("PCR 0 is %s", next.pcr)
		}
		r.answers.Add(1)
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

// answered waits until the guest has checked and rewritten all of its blocks.
func (r *ftRun) answered() error {
	goal := r.answers.Load() + 17
	return r.until("the guest answers", func() bool { return r.answers.Load() >= goal })
}

func (r *ftRun) protect() error { return r.ringoctl("vm protect " + clusterVM + " --fault-tolerant") }

// protected waits until the VM is protected, and finds its primary. The primary
// may have changed, because a stalled emulator can cause a takeover.
func (r *ftRun) protected() error {
	return r.until("the VM is protected", func() bool {
		return slices.ContainsFunc(r.nodes, func(n *qt.Managed) bool {
			if n == r.off || !has(r.ctx, n, clusterVM) {
				return false
			}
			r.at = n
			v, err := client.Get[v1.VM](r.ctx, n.Client, "/v1/vms/"+clusterVM)
			return err == nil && v.FaultTolerance != nil && v.FaultTolerance.State == "protected"
		})
	})
}

// cutPower cuts the power of the primary's node. It returns when the VM is
// protected again on the two remaining nodes.
func (r *ftRun) cutPower() error {
	return r.take(r.protected, r.answered, r.protected, func() error {
		r.off = r.at
		return r.off.SetPower(false)
	}, r.answered, r.protected)
}

func (r *ftRun) restorePower() error {
	n := r.off
	r.off = nil
	return errors.Join(n.SetPower(true), n.AwaitAPI(r.ctx), settled(r.ctx, r.nodes))
}

// disconnect has the guest verify its disk and power off, which must not cause a takeover.
func (r *ftRun) disconnect() error {
	r.done.Store(true)
	return r.finish()
}
