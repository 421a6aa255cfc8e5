package cases

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// firstSlotDevice is the device number of the root port of slot 1.
const firstSlotDevice = 0x11

// TestDisksAreReplacedWithoutARestart pulls and plugs the disks of a mirrored local pool, while a guest verifies its
// writes. In the end the guest runs on a disk that the pool did not have at first.
func TestDisksAreReplacedWithoutARestart(t *testing.T) {
	for name, iommu := range map[string][]string{"plain": nil, "VT-d": {"-device", vtd[1]}} {
		t.Run(name, func(t *testing.T) {
			schedule(t)
			s := qt.Case{
				Name: "replace-disks-" + name, SMP: 2, Timeout: 20 * time.Minute, Exit: qt.Killed, Files: nodeFiles(),
				Config: "node: {name: \"{node}\", state: serial-state}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
				Args:   slices.Concat([]string{"-machine", "q35"}, iommu, nodeDisks()[:4], diskBays(t)),
				Forbid: []string{"was not given", "its card cannot be used"},
			}
			s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
				return (&bayRun{poolRun{ctx: ctx, nodes: nodes, at: nodes[0]}, t}).run()
			}
			report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
		})
	}
}

// diskBays returns four slots: two with the NVMe disks A and B, one with a SATA adapter and its disk S, and an empty one.
func diskBays(t *testing.T) []string {
	args := []string{"-global", "ICH9-LPC.acpi-pci-hotplug-with-bridge-support=off"}
	for slot := 1; slot <= 4; slot++ {
		args = append(args, "-device", fmt.Sprintf("pcie-root-port,id=slot%d,chassis=1,slot=%[1]d,addr=%#x", slot, firstSlotDevice+slot-1))
	}
	for _, disk := range []string{"A", "B", "C", "S"} {
		file := filepath.Join(t.TempDir(), disk)
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		require.NoError(t, os.Truncate(file, 256<<20))
		args = append(args, "-blockdev", "driver=file,cache.no-flush=on,node-name="+disk+",filename="+file)
	}
	return append(args, "-device", nvmeIn("A", 1), "-device", nvmeIn("B", 2),
		"-device", "ahci,id=hba,bus=slot3", "-device", "ide-hd,drive=S,serial=S,bus=hba.0")
}

func nvmeIn(disk string, slot int) string {
	return fmt.Sprintf("nvme,id=disk%s,drive=%[1]s,serial=%[1]s,bus=slot%d", disk, slot)
}

// bayRun is the course of that test.
type bayRun struct {
	poolRun
	t *testing.T
}

func (r *bayRun) run() error {
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"a guest writes to a mirror", r.begin},
		{"A is pulled without warning", func() error { return r.lose("A", r.yank(1)) }},
		{"A returns in another slot", func() error { return r.plug("A", 4) }},
		{"A rejoins by itself", r.awaitCopies},
		{"B is released by its button", func() error { return r.lose("B", r.at.Tell("device_del diskB")) }},
		{"C takes B's slot", func() error { return r.plugAfterRelease("C", 2) }},
		{"C replaces B", func() error { return r.replace("nvme2n1", "C") }},
		{"the SATA adapter loses power", r.cutAdapter},
		{"S replaces A", func() error { return r.replace("nvme1n1", "S") }},
		{"C is pulled without warning", func() error { return r.lose("C", r.yank(2)) }},
	} {
		r.t.Logf("%s %s", time.Now().Format(time.TimeOnly), step.name)
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		if err := r.works(); err != nil {
			return fmt.Errorf("the guest, after %s: %w", step.name, err)
		}
	}
	return r.at.FinishGuest(r.ctx, clusterVM)
}

func (r *bayRun) begin() error {
	n := r.at
	if err := n.AwaitAPI(r.ctx); err != nil {
		return err
	}
	if _, err := n.Pools().Create(r.ctx, v1.NewClusterPool{Name: poolName, LUNs: []string{"nvme1n1", "nvme2n1"}}); err != nil {
		return err
	}
	if err := n.Volumes().Create(r.ctx, poolVolume, 8<<20); err != nil {
		return err
	}
	if _, err := n.VMs().Create(r.ctx, guestOn(clusterVM, v1.DefinedDisk{Volume: poolVolume}, "durable")); err != nil {
		return err
	}
	if err := n.Power(r.ctx, clusterVM, v1.ActionStart); err != nil {
		return err
	}
	_, err := r.number("RINGO-RESUMED")
	return err
}

// setSlotControl writes that register of a root port behind the node's back. The machine stands still meanwhile, since
// QEMU crashes if an NVMe controller goes while the host's file has one of its requests.
func (r *bayRun) setSlotControl(slot int, value uint16) error {
	const slotControl = 0x54 + 0x18 // in QEMU's root port
	address := 1<<31 | (firstSlotDevice+slot-1)<<11 | slotControl
	return r.at.Tell("stop", fmt.Sprintf("o /w 0xcf8 %#x", address), fmt.Sprintf("o /h 0xcfc %#x", value), "cont")
}

// yank removes a card without warning. QEMU has no command for that, but does it when a slot's power and power
// indicator go off.
func (r *bayRun) yank(slot int) error { return r.setSlotControl(slot, 0x7c0) }

// disk returns the listed disk with a serial number.
func (r *bayRun) disk(serial string) (_ v1.Disk, listed bool) {
	all, _ := r.at.Node().Disks(r.ctx)
	if i := slices.IndexFunc(all, func(d v1.Disk) bool { return d.Serial == serial }); i >= 0 {
		return all[i], true
	}
	return v1.Disk{}, false
}

// lose waits until the log, the list of disks and an alert show the loss of a disk, unless its removal has failed.
func (r *bayRun) lose(serial string, err error) error {
	if err == nil {
		err = r.at.AwaitLog(r.ctx, `^disk \w+: removed at slot \d, since .*; serial number "`+serial+`"`)
	}
	if err != nil {
		return err
	}
	if _, listed := r.disk(serial); listed {
		return fmt.Errorf("%s is still listed", serial)
	}
	return r.until("an alert", func() bool {
		h, _ := client.Get[v1.Health](r.ctx, r.at.Client, "/v1/health")
		return slices.ContainsFunc(h.Details, func(p v1.HealthProblem) bool { return p.Kind == "mirror-degraded" })
	})
}

func (r *bayRun) plug(serial string, slot int) error {
	if err := r.at.Tell("device_add " + nvmeIn(serial, slot)); err != nil {
		return err
	}
	var d v1.Disk
	if err := r.until("the disk is listed", func() (listed bool) {
		d, listed = r.disk(serial)
		return listed
	}); err != nil {
		return err
	}
	if d.Slot != fmt.Sprint("slot ", slot) {
		return fmt.Errorf("%s is at %q", d.Name, d.Slot)
	}
	return r.at.Node().LocateDisk(r.ctx, d.Name, true)
}

func (r *bayRun) plugAfterRelease(serial string, slot int) error {
	if err := r.at.AwaitLog(r.ctx, fmt.Sprintf("^slot %d is switched off", slot)); err != nil {
		return err
	}
	return r.plug(serial, slot)
}

// awaitCopies waits until the pool has two disks, and the volume a current copy on each.
func (r *bayRun) awaitCopies() error {
	return r.until("the volume has two copies", func() bool {
		p, err := r.at.Pools().Get(r.ctx, poolName)
		return err == nil && p.DegradedVolumes == 0 && len(p.LUNs) == 2
	})
}

func (r *bayRun) replace(old, serial string) error {
	d, _ := r.disk(serial)
	if _, err := r.at.Pools().Replace(r.ctx, poolName, v1.ReplaceLUN{LUN: old, New: d.Name}); err != nil {
		return err
	}
	return r.awaitCopies()
}

// cutAdapter takes the power from the SATA adapter's slot. The node gives it back, and finds the disk anew.
func (r *bayRun) cutAdapter() error {
	if err := r.setSlotControl(3, 0x5c0); err != nil {
		return err
	}
	return r.at.AwaitLog(r.ctx, `^disk sda: plugged in at port 0 .*serial number "S"`)
}
