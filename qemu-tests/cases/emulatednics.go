package cases

import (
	"fmt"
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// echoInit sends data by each of three emulated NICs to a virtio NIC in another network namespace, which sends it back.
const echoInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /tmp
mount -t proc none /proc
mount -t sysfs none /sys
mount -t devtmpfs none /dev
fail() { echo "RINGO-CHECK DRIVER FAIL $*"; dmesg | tail -n 30; cat /proc/interrupts /proc/net/dev; exec sh; }

insmod /DRIVER.ko OPTIONS || fail insmod
for module in MODULES; do insmod /$module.ko; done
unshare -n sh -c 'touch /tmp/ready; until ip link set eth3 mtu 9000 up 2>/dev/null; do sleep 0.1; done
	ip address add 10.0.0.9/24 dev eth3; exec nc -ll -p 7 -e cat' &
peer=$!
until [ -e /tmp/ready ]; do sleep 0.1; done
ip link set eth3 netns $peer || fail netns
head -c 1048576 /dev/urandom >/tmp/data

counter() { cat /sys/class/net/$1/statistics/$2; }
segments() { awk '/^Tcp: [0-9]/ { print $12 }' /proc/net/snmp; }
arrived() { awk '$1 == "eth3:" { print $3 }' /proc/$peer/net/dev; }
cat >/tmp/talk <<'END'
until [ "$last" ]; do
	[ ! -e $1 ] || last=yes
	cat /tmp/data &
	head -c 1048576 | cmp - /tmp/data >&2 || exit 1
	wait
done
END

# exchange NIC MTU HOST FILE: the round that begins when FILE exists is the last.
exchange() {
	ip link set $1 mtu $2 up
	ip address add 10.0.0.$3/24 dev $1
	until ping -c 1 -W 1 10.0.0.9 >/dev/null 2>&1; do sleep 0.1; done
	frames=$(segments) whole=$(arrived)
	nc 10.0.0.9 7 -e sh /tmp/talk $4 || fail "other data came back by $1"
	frames=$(($(segments) - frames)) whole=$(($(arrived) - whole))
	[ $2 != 1500 ] || [ $((whole + 50)) -lt $frames ] || fail "no TSO by $1: $frames segments in $whole packets"
	[ $(counter $1 rx_errors) = 0 ] || fail "errors by $1"
	echo "RINGO-ECHOED $1 mtu=$2 $frames segments in $whole packets," $(awk "/$1/ { print \$3, \$NF }" /proc/interrupts)
	ip address flush dev $1
	ip link set $1 down
}
exchange eth0 9000 1 /
exchange eth1 1500 2 /
exchange eth2 1500 3 /
before=$(counter eth0 rx_bytes)
{
	until [ $(counter eth0 rx_bytes) -gt $((before + 100000)) ]; do sleep 0.1; done
	echo RINGO-STREAMING
	read -r _ </dev/console
	touch /tmp/told
} &
exchange eth0 1500 4 /tmp/told
dmesg | grep -v 'enable MSI-X' | grep -i 'DRIVER.*\(hang\|error\|fail\|reset\)' && fail "the driver complains"
echo RINGO-CHECK DRIVER PASS
exec sh
`

const e1000eModule = "drivers/net/ethernet/intel/e1000e/e1000e"

// emulatedNICs have three NICs of a model. Jumbo frames make Linux use the e1000e's packet-split descriptors, and the second
// ring of the vmxnet3.
func emulatedNICs() []qt.Case {
	const vmxnet3Module = "drivers/net/vmxnet3/vmxnet3"
	withPins := echoCase(vmxnet3Module, "", "pci=nomsi", "IO-APIC", "IO-APIC", "IO-APIC")
	withPins.Name += "-intx"
	return []qt.Case{
		echoCase(e1000eModule, "IntMode=2,1,0", "", "PCI-MSI eth0-rx-0", "PCI-MSI eth1", "IO-APIC eth2"),
		echoCase(vmxnet3Module, "", "", "PCI-MSI eth0-", "PCI-MSI eth1-", "PCI-MSI eth2-"),
		withPins,
	}
}

// echoCase runs echoInit with a driver's module and its options. interrupts has a pattern for each NIC's line in
// /proc/interrupts.
func echoCase(module, options, cmdline string, interrupts ...string) qt.Case {
	files := map[string]qt.Source{"bin/busybox": system("bin/busybox")}
	model := addModules(files, module)
	files["init"] = qt.Text(strings.NewReplacer("DRIVER", model, "OPTIONS", options, "MODULES", addModules(files, virtioNetModules()...)).Replace(echoInit))
	return qt.Case{
		Name: "guest-" + model, About: "Linux's " + model + " moves TCP data with TSO, also across a snapshot",
		SMP: 2, Timeout: 6 * time.Minute, Exit: qt.Killed, Args: nodeDisks(),
		Config: fmt.Sprintf(`
pools: [{name: main, device: nvme1n1}]
networks: [{name: lan, mtu: 9000}]
vms:
- name: a
  machine: ringo-3
  memory: 160M
  kernel: vmlinuz
  initrd: initramfs
  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests %s
  autostart: false
  disks: [{volume: main/a}]
  nics: [{network: lan, model: %[2]s}, {network: lan, model: %[2]s}, {network: lan, model: %[2]s}, {network: lan}]
`, cmdline, model),
		Files: map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": initramfsOf(files)},
		Script: []qt.Step{
			{Expect: "ringo>", Send: "pool create main\r"},
			{Expect: "^main: created", Send: "volume create main/a 1M\r"},
			{Expect: "^main/a: ", Send: "vm start a\r"},
			{Expect: "ringo>", Send: "attach a\r"},
			{Expect: "RINGO-ECHOED eth0 mtu=9000 .* " + interrupts[0]},
			{Expect: "RINGO-ECHOED eth1 .* " + interrupts[1]},
			{Expect: "RINGO-ECHOED eth2 .* " + interrupts[2]},
			{Expect: "RINGO-STREAMING", Send: "\x1dsnapshot create a busy\r"},
			{Expect: "a: snapshot busy was made", Send: "snapshot revert a busy\r"},
			{Expect: "a: reverted to busy", Send: "attach a\r"},
			{Expect: "attached to a", Send: "enough\n"},
			{Expect: "RINGO-CHECK " + model + " PASS"},
		},
		Forbid: acpiTrouble,
	}
}
