package cases

import (
	"fmt"
	"time"

	qt "ringo/qemu-tests"
)

// system is a file of the packages that scripts/install.sh systems unpacks.
func system(path string) qt.Source { return qt.Source{Build: "cache/systems/" + path} }

// bootsCD has a VM with firmware boot from a CD; keys go into its definition.
func bootsCD(name, about, keys string, cd qt.Source, script ...qt.Step) qt.Case {
	return qt.Case{
		Name: name, About: about, SMP: 2, Timeout: 6 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{"cd": cd}, Script: script,
		Config: fmt.Sprintf("vms: [{name: guest, memory: 256M, cdroms: [{image: cd}], %s}]\n", keys),
	}
}

// efiCD is an ISO for UEFI alone. Its files are in its boot image, where loaders look for each other.
func efiCD(files map[string]qt.Source) qt.Source {
	return qt.Source{Medium: &qt.Medium{Files: files, Script: `mkdir cd
mformat -C -T $(($(du -sk files | cut -f 1) * 2 + 2048)) -i cd/efi.img
mcopy -s -i cd/efi.img files/* ::
cp -r files/* cd
xorriso -as mkisofs -quiet -r -e efi.img -no-emul-boot -o image cd`}}
}

// bootLoaders are loaders and small systems that use firmware in ways of their own.
func bootLoaders() []qt.Case {
	const secure = "firmware: uefi, secure-boot: true"
	signed := efiCD(map[string]qt.Source{
		"EFI/BOOT/BOOTX64.EFI": system("usr/lib/shim/shimx64.efi.signed"),
		"EFI/BOOT/grubx64.efi": system("usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed"),
		".disk/info":           qt.Text("by which this GRUB finds its CD"),
		"boot/grub/grub.cfg":   qt.Text("linux /vmlinuz console=ttyS0 panic=-1 cryptomgr.notests ringo.test=timer\ninitrd /initramfs\nboot\n"),
		"vmlinuz":              testLinux["vmlinuz"], "initramfs": testLinux["initramfs"],
	})
	isolinux := qt.Source{Medium: &qt.Medium{
		Files: map[string]qt.Source{
			"isolinux.bin": system("usr/lib/ISOLINUX/isolinux.bin"), "ldlinux.c32": system("usr/lib/syslinux/modules/bios/ldlinux.c32"),
			"memtest":      system("boot/memtest86+x64.bin"),
			"isolinux.cfg": qt.Text("serial 0\ndefault memtest\nlabel memtest\nlinux memtest\nappend console=ttyS0,115200 nobench nopause\n"),
		},
		Script: "xorriso -as mkisofs -quiet -b isolinux.bin -no-emul-boot -boot-load-size 4 -boot-info-table -o image files",
	}}
	mach := qt.GrubCD("multiboot /mach console=com0\nboot", map[string]qt.Source{"mach": system("boot/gnumach-1.8-486.gz")})
	ipxe := qt.GrubCD("chainloader /ipxe.efi\nboot", map[string]qt.Source{"ipxe.efi": system("boot/ipxe.efi")})
	withNIC := bootsCD("boot-ipxe", "iPXE gets an address by its own driver for virtio", "firmware: uefi, nics: [{network: lan}]", ipxe,
		qt.Expect(`iPXE \S+ .*Open Source Network Boot Firmware`, `net0: 10\.0\.2\.\d+/`)...)
	withNIC.Config += "networks: [{name: lan, uplinks: [eth0]}]\n"
	withNIC.Args = []string{"-netdev", "user,id=n,restrict=on", "-device", "virtio-net-pci,romfile=,netdev=n"}
	memtest := bootsCD("boot-memtest", "ISOLINUX starts memtest86+, which passes its first tests", "firmware: bios", isolinux,
		qt.Expect(`ISOLINUX 6\.04`, `Memtest86\+ v6`, `#[2-9] +\[`)...) // it shows its test every 2 s, so short ones may never appear
	onIntel := memtest
	onIntel.Name = "bochs-memtest"
	onIntel.Emulator = qt.Bochs
	onIntel.CPU = qt.SkylakeX
	onIntel.SMP = 1
	onIntel.Timeout = 15 * time.Minute
	onIntel.Script = onIntel.Script[:2]
	return []qt.Case{
		memtest, onIntel,
		bootsCD("boot-secure", "shim, Debian's signed GRUB and Linux start under Secure Boot", secure, signed,
			qt.Expect("Secure boot enabled", "RINGO-GUEST-DONE failed=0")...),
		bootsCD("boot-unsigned", "Secure Boot refuses an unsigned GRUB, and the EFI shell", secure, qt.GrubCD("halt", nil),
			qt.Expect("failed to load Boot.*Access Denied", "failed to start .*EFI Internal Shell.*Security Violation")...),
		bootsCD("boot-shell", "the EFI shell reads a file from a CD", "firmware: uefi", efiCD(map[string]qt.Source{"note": qt.Text("from the disc\n")}),
			qt.Step{Expect: "Shell> ", Send: "type fs0:note\r"}, qt.Step{Expect: "from the disc"}),
		bootsCD("boot-mach", "GNU Mach finds its machine, and then misses its servers", "firmware: bios", mach,
			qt.Expect("GNU Mach 1.8", "No bootstrap code loaded")...),
		withNIC,
	}
}
