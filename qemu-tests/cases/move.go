package cases

import (
	"fmt"
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// moves carry guests from one vendor's processor to the other's: the first
// machine saves a guest under way, and the second one continues it.
func moves() []qt.Case {
	var list []qt.Case
	for _, w := range []way{
		{"svm-vmx", qt.QEMU, qt.Bochs, "amd"},
		{"vmx-svm", qt.Bochs, qt.QEMU, "intel"},
	} {
		for _, t := range travellers() {
			list = append(list, w.move(t))
		}
	}
	return list
}

// way is where guests go.
type way struct {
	name     string
	from, to string // emulators
	vendor   string // that the guest is told: the one where it starts
}

// traveller is a guest that moves.
type traveller struct {
	name, about string
	guest       string // as the image calls it
	vcpus       int
	cpus        int           // for guests, of both machines
	limit       time.Duration // of each of them
	checks      string        // what Linux does
	cards       bool          // it has a disk and a NIC
	bus         string        // of that disk, if it is on SCSI; the NIC is then a vmxnet3
	checkpoints bool          // the VM is fault-tolerant, and the second machine is its secondary
}

func travellers() []traveller {
	return []traveller{
		{name: "tiny", about: "a tiny guest", guest: "tiny", vcpus: 1, cpus: 1, limit: 2 * time.Minute},
		{name: "smp", about: "three vCPUs that interrupt each other", guest: "smp", vcpus: 3, cpus: 2, limit: 2 * time.Minute},
		{name: "linux", about: "Linux", guest: "linux", vcpus: 1, cpus: 1, limit: 10 * time.Minute, checks: "move"},
		{name: "linux-2", about: "Linux with two vCPUs", guest: "linux", vcpus: 2, cpus: 1, limit: 10 * time.Minute, checks: "move,clock,registers,interrupts"},
		{name: "linux-cards", about: "Linux that uses a disk and a NIC", guest: "linux", vcpus: 1, cpus: 1, limit: 10 * time.Minute, checks: "move-cards", cards: true},
		{name: "linux-pvscsi", about: "Linux that uses PVSCSI and a vmxnet3", guest: "linux", vcpus: 1, cpus: 1, limit: 15 * time.Minute, checks: "move-cards", cards: true, bus: "pvscsi"},
		{name: "linux-virtio-scsi", about: "Linux that uses virtio-scsi and a vmxnet3", guest: "linux", vcpus: 1, cpus: 1, limit: 15 * time.Minute, checks: "move-cards", cards: true, bus: "virtio-scsi"},
		{name: "linux-ft", about: "fault-tolerant Linux with two vCPUs", guest: "linux", vcpus: 2, cpus: 1, limit: 10 * time.Minute, checks: "move,clock,registers,interrupts", checkpoints: true},
	}
}

// move is the test case of a guest that goes that way.
func (w way) move(t traveller) qt.Case {
	options := func(group string) string {
		text := fmt.Sprintf("seed={seed} test=%s guest=%s vcpus=%d vendor=%s", group, t.guest, t.vcpus, w.vendor)
		if t.cards {
			text += " cards=yes"
		}
		if t.bus != "" {
			text += " bus=" + t.bus
		}
		if t.checkpoints {
			text += " checkpoints=yes"
		}
		return text
	}
	const amd = "one of its machines must have AMD-V"
	first := qt.Case{
		About: t.about + ": runs and is saved", Emulator: w.from, SMP: qt.ForGuests(w.from, t.cpus), Timeout: t.limit,
		Image: "ringo-test", Append: options("save"), NeedsTCG: amd,
		Script: qt.Expect(`saved at ".* \d+`, "verdict: PASS"), Forbid: []string{"^FAIL "},
	}
	if t.checks != "" {
		first.Config = "vms:\n- name: linux\n  memory: 96M\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 init_on_free=1 cryptomgr.notests ringo.test=" + t.checks + "\n"
		first.Files = map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		}
	}
	if t.bus != "" {
		first.Config = strings.Replace(first.Config, "quiet", "quiet "+otherDevicesOption, 1)
		first.Files = otherDevicesLinux()
	}
	return qt.Case{
		Name: "move-" + w.name + "-" + t.name, About: t.about + ": goes on on the other vendor's processor",
		Emulator: w.to, SMP: qt.ForGuests(w.to, t.cpus), Timeout: t.limit, First: &first,
		Image: "ringo-test", Append: options("continue"), NeedsTCG: amd,
		Script: qt.Expect(`goes on after ".* \d+`, "the guest ended", "verdict: PASS"), Forbid: []string{"^FAIL "}, Soak: true,
	}
}
