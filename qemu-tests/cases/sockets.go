package cases

import (
	"time"

	qt "ringo/qemu-tests"
)

// socketsInit prints each CPU's socket, core and APIC ID, the CPUs of the second socket, and what Linux knows of COM2.
// Output on COM2 of more than its FIFO holds needs the port's interrupt.
const socketsInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /sys /proc /dev
mount -t sysfs none /sys
mount -t proc none /proc
mount -t devtmpfs none /dev
echo "RINGO-CPUS $(awk '/^(physical id|core id)/ {printf "%s/", $NF} /^apicid/ {printf "%s ", $NF}' /proc/cpuinfo | xargs)."
echo "RINGO-PACKAGE $(cat /sys/devices/system/cpu/cpu4/topology/package_cpus_list)."
seq 100 >/dev/ttyS1
echo "RINGO-COM2 $(cat /sys/class/tty/ttyS1/device/firmware_node/path) $(grep '^1:' /proc/tty/driver/serial)."
exec sh
`

// guestSockets boots one guest after the other, since either firmware starts the vCPUs in its own way.
func guestSockets() qt.Case {
	initramfs := initramfsOf(map[string]qt.Source{"bin/busybox": system("bin/busybox"), "init": qt.Text(socketsInit)})
	cd := qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests\ninitrd /initramfs\nboot",
		map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": initramfs})
	var script []qt.Step
	for _, name := range []string{"a", "b"} {
		script = append(script,
			qt.Step{Expect: "ringo>", Send: "vm start " + name + "\rattach " + name + "\r"},
			qt.Step{Expect: `RINGO-CPUS 0/0/0 0/1/1 0/2/2 1/0/4 1/1/5 1/2/6\.`},
			qt.Step{Expect: `RINGO-PACKAGE 3-5\.`},
			qt.Step{Expect: `RINGO-COM2 \S+\.COM2 1: uart:16550A port:000002F8 irq:3 tx:392 `, Send: "\x1dvm stop " + name + "\r"},
			qt.Step{Expect: name + ": turned off"})
	}
	return qt.Case{
		Name: "guest-sockets", About: "Linux finds two sockets of three cores and COM2, on vCPUs that are pinned and have a reservation",
		SMP: 3, Memory: "1536M", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"cd": cd},
		Config: `
vms:
- {name: a, firmware: bios, cpu-pins: "0,1", ` + socketsKeys + `}
- {name: b, firmware: uefi, ` + socketsKeys + `}
`,
		Script: script,
		Forbid: append([]string{`Firmware Bug`}, acpiTrouble...),
	}
}

const socketsKeys = "autostart: false, memory: 384M, cdroms: [{image: cd}], vcpus: 6, cores-per-socket: 3, cpu-reservation: 120, second-serial-port: true"
