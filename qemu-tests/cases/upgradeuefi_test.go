package cases

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
	"ringo/node"
	qt "ringo/qemu-tests"
	"ringo/storage/file"
	"ringo/storage/medium"
)

// uefiVM counts its starts in a UEFI variable and in its TPM, and is idle then.
const uefiVM = "desk"

// uefiDisk is the content of its mirrored volume, which it never changes.
func uefiDisk() []byte {
	data := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{7}).Read(data)
	return data
}

func (u *upgrade) startUEFI() error {
	const volume = poolName + "/" + uefiVM
	n, data := u.nodes[len(u.nodes)-1], uefiDisk()
	vm := guestOn(uefiVM, v1.DefinedDisk{Volume: volume}, "")
	bootCDByUEFI(&vm)
	if u.from.tpm {
		vm.TPM = new(true)
	}
	return inOrder(
		func() error { return n.Upload(u.ctx, volume, bytes.NewReader(data), int64(len(data)), nil) },
		func() error { return errorOf(n.VMs().Create(u.ctx, vm)) },
		func() error { return n.VMs().Protect(u.ctx, uefiVM, client.Any, v1.Protect{}) },
		func() error { return n.Power(u.ctx, uefiVM, v1.ActionStart) },
		u.awaitUEFIStart,
	)
}

// awaitUEFIStart waits for the guest's next start, which must find what the last has written.
func (u *upgrade) awaitUEFIStart() error {
	u.uefiStarts++
	at, err := awaitRunning(u.ctx, u.nodes, uefiVM, "")
	if err != nil {
		return err
	}
	return u.checkStart(at, uefiVM, u.uefiStarts)
}

// checkStart waits for the guest's counters.
func (u *upgrade) checkStart(at *qt.Managed, vm string, start int) error {
	counters := []string{"RINGO-STARTS"}
	if u.from.tpm {
		counters = append(counters, "RINGO-TPM-STARTS")
	}
	for _, counter := range counters {
		line, err := at.FindOutput(u.ctx, vm, counter+` \d+\.`)
		if err != nil {
			return err
		}
		if line != fmt.Sprintf("%s %d.", counter, start) {
			return fmt.Errorf("start %d on %s has printed %s", start, at.Name, line)
		}
	}
	return nil
}

// restartUEFI stops and starts the VM. No node may have the console of an earlier start.
func (u *upgrade) restartUEFI() error {
	return inOrder(
		func() error { return errorOf(u.from.ringoctl().at(u.ctx, u.at, "vm", "stop", uefiVM)) },
		func() error { return errorOf(u.from.ringoctl().at(u.ctx, u.at, "vm", "start", uefiVM)) },
		u.awaitUEFIStart,
	)
}

// bringUEFI migrates the VM to a node unless it is there.
func (u *upgrade) bringUEFI(to *qt.Managed) error {
	if u.uefiStarts == 0 {
		return nil
	}
	at, err := awaitRunning(u.ctx, u.nodes, uefiVM, "")
	if err != nil || at == to {
		return err
	}
	if err := u.await(at)(at.VMs().Migrate(u.ctx, uefiVM, client.Any, v1.Move{To: to.Name, Downtime: emulatedDowntime})); err != nil {
		return err
	}
	return to.AwaitVM(u.ctx, uefiVM)
}

// awaitNVRAMVolume waits until the leader has moved the variables out of the cluster's log.
func (u *upgrade) awaitNVRAMVolume() error {
	return u.until("the NVRAM is on a volume", func() bool {
		return slices.ContainsFunc(u.nodes, func(n *qt.Managed) bool {
			log, _ := client.Get[[]v1.LogEntry](u.ctx, n.Client, "/v1/log")
			return slices.ContainsFunc(log, func(e v1.LogEntry) bool { return strings.Contains(e.Text, "cannot be members any more") })
		})
	})
}

// refuseRelease gives a node the release's image after the finalization, which the node must refuse. Then it boots that
// image all the same. The node must not keep it, and its next start must make it a member again.
func (u *upgrade) refuseRelease(n *qt.Managed) error {
	err := n.Node().Update(u.ctx, bytes.NewReader(u.released), int64(len(u.released)))
	if err == nil || !strings.Contains(err.Error(), "its level is") {
		return fmt.Errorf("the update to the release has answered: %v", err)
	}
	if err := selectImage(n.Machine.Disc, u.released); err != nil {
		return err
	}
	if err := u.switchSlot(n); err != nil {
		return err
	}
	if !wait.Sleep(u.ctx, node.ProofTime+10*time.Second) {
		return u.ctx.Err()
	}
	return u.switchSlot(n)
}

// selectImage puts an image on a boot disk behind the node's back, for the next boot only.
func selectImage(bootDisk string, image []byte) error {
	f, err := os.OpenFile(bootDisk, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	m, err := medium.Open(file.New(f, uint64(info.Size())))
	if err != nil {
		return err
	}
	usual, err := m.Default()
	if err != nil {
		return err
	}
	slot, _ := medium.Other(usual)
	if err := m.Write(slot, image); err != nil {
		return err
	}
	return m.Try(slot)
}
