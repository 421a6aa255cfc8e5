package cases

import (
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// identityInit prints the files from which systemd takes the names of NICs, and the machine's serial number.
const identityInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /sys
mount -t sysfs none /sys
for slot in 11 12 13; do
	number=$(grep -l ":00:$slot\$" /sys/bus/pci/slots/*/address | cut -d / -f 6)
	echo "RINGO-SLOT $slot number=$number index=$(cat "/sys/bus/pci/devices/0000:00:$slot.0/acpi_index" 2>/dev/null)."
done
echo "RINGO-BRIDGED $(cat /sys/bus/pci/devices/0000:06:14.0/device /sys/bus/pci/devices/0000:06:14.0/firmware_node/sun | xargs)."
echo "RINGO-SERIAL $(cat /sys/class/dmi/id/product_serial)."
exec sh
`

// guestIdentities have a NIC whose name is another slot's default.
func guestIdentities() (all []qt.Case) {
	initramfs := initramfsOf(map[string]qt.Source{"bin/busybox": system("bin/busybox"), "init": qt.Text(identityInit)})
	cd := qt.GrubCD("linux /vmlinuz console=ttyS0 quiet panic=-1 cryptomgr.notests\ninitrd /initramfs\nboot",
		map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": initramfs})
	for _, firmware := range []string{"bios", "uefi"} {
		all = append(all, qt.Case{
			Name: "guest-identity-" + firmware, About: "Linux finds the labels of its NICs' slots, and its serial number",
			SMP: 2, Memory: "1536M", Timeout: 4 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"cd": cd},
			Config: strings.ReplaceAll(`
networks: [{name: lan}]
vms:
- name: a
  firmware: FIRMWARE
  memory: 384M
  smbios-serial: VMware-56 4d 9a
  cdroms: [{image: cd}]
  nics: [{network: lan, model: vmxnet3, name: ens192}, {network: lan, name: ens19}, {network: lan, name: eno1},
    {network: lan, slot: 21, name: enp6s20}]
`, "FIRMWARE", firmware),
			Script: []qt.Step{
				{Expect: `RINGO-SLOT 11 number=192 index=\.`},
				{Expect: `RINGO-SLOT 12 number=19 index=\.`},
				{Expect: `RINGO-SLOT 13 number=16403 index=1\.`},
				{Expect: `RINGO-BRIDGED 0x1041 20\.`},
				{Expect: `RINGO-SERIAL VMware-56 4d 9a\.`},
			},
			Forbid: acpiTrouble,
		})
	}
	return all
}
