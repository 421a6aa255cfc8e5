package qemutests

import (
	"fmt"
	"time"
)

// system is a file of the packages that scripts/install.sh systems unpacks.
func system(path string) Source { return Source{Build: "cache/systems/" + path} }

// bootsCD has a VM with firmware boot from a CD; keys go into its definition.
func bootsCD(name, about, keys string, cd Source, script ...Step) Case {
	return Case{
		Name: name, About: about, SMP: 2, Timeout: 6 * time.Minute, Exit: Killed, Files: map[string]Source{"cd": cd}, Script: script,
		Config: fmt.Sprintf("vms: [{name: guest, memory: 256M, cdroms: [{image: cd}], %s}]\n", keys),
	}
}

// efiCD is an ISO for UEFI alone. Its files are in its boot image, where loaders look for each other.
func efiCD(files map[string]Source) Source {
	return Source{Medium: &Medium{Files: files, Script: `mkdir cd
mformat -C -T $(($(du -sk files | cut -f 1) * 2 + 2048)) -i cd/efi.img
mcopy -s -i cd/efi.img files/* ::
cp -r files/* cd
xorriso -as mkisofs -quiet -r -e efi.img -no-emul-boot -o image cd`}}
}

// bootLoaders are loaders and small systems that use firmware in ways of their own.
func bootLoaders() []Case {
	const secure = "firmware: uefi, secure-boot: true"
	signed := efiCD(map[string]Source{
		"EFI/BOOT/BOOTX64.EFI": system("usr/lib/shim/shimx64.efi.signed"),
		"EFI/BOOT/grubx64.efi": system("usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed"),
		".disk/info":           text("by which this GRUB finds its CD"),
		"boot/grub/grub.cfg":   text("linux /vmlinuz console=ttyS0 panic=-1 cryptomgr.notests ringo.test=timer\ninitrd /initramfs\nboot\n"),
		"vmlinuz":              testLinux["vmlinuz"], "initramfs": testLinux["initramfs"],
	})
	isolinux := Source{Medium: &Medium{
		Files: map[string]Source{
			"isolinux.bin": system("usr/lib/ISOLINUX/isolinux.bin"), "ldlinux.c32": system("usr/lib/syslinux/modules/bios/ldlinux.c32"),
			"memtest":      system("boot/memtest86+x64.bin"),
			"isolinux.cfg": text("serial 0\ndefault memtest\nlabel memtest\nlinux memtest\nappend console=ttyS0,115200 nobench nopause\n"),
		},
		Script: "xorriso -as mkisofs -quiet -b isolinux.bin -no-emul-boot -boot-load-size 4 -boot-info-table -o image files",
	}}
	mach := grubCD("multiboot /mach console=com0\nboot", map[string]Source{"mach": system("boot/gnumach-1.8-486.gz")})
	ipxe := grubCD("chainloader /ipxe.efi\nboot", map[string]Source{"ipxe.efi": system("boot/ipxe.efi")})
	withNIC := bootsCD("boot-ipxe", "iPXE gets an address by its own driver for virtio", "firmware: uefi, nics: [{network: lan}]", ipxe,
		Expect(`iPXE \S+ .*Open Source Network Boot Firmware`, `net0: 10\.0\.2\.\d+/`)...)
	withNIC.Config += "networks: [{name: lan, uplinks: [eth0]}]\n"
	withNIC.Args = []string{"-netdev", "user,id=n,restrict=on", "-device", "virtio-net-pci,romfile=,netdev=n"}
	memtest := bootsCD("boot-memtest", "ISOLINUX starts memtest86+, which passes its first tests", "firmware: bios", isolinux,
		Expect(`ISOLINUX 6\.04`, `Memtest86\+ v6`, `#[2-9] +\[`)...) // it shows its test every 2 s, so short ones may never appear
	onIntel := memtest
	onIntel.Name, onIntel.Emulator, onIntel.CPU, onIntel.SMP, onIntel.Timeout = "bochs-memtest", Bochs, SkylakeX, 1, 15*time.Minute
	onIntel.Script = onIntel.Script[:2]
	return []Case{
		memtest, onIntel,
		bootsCD("boot-secure", "shim, Debian's signed GRUB and Linux start under Secure Boot", secure, signed,
			Expect("Secure boot enabled", "RINGO-GUEST-DONE failed=0")...),
		bootsCD("boot-unsigned", "Secure Boot refuses an unsigned GRUB, and the EFI shell", secure, grubCD("halt", nil),
			Expect("failed to load Boot.*Access Denied", "failed to start .*EFI Internal Shell.*Security Violation")...),
		bootsCD("boot-shell", "the EFI shell reads a file from a CD", "firmware: uefi", efiCD(map[string]Source{"note": text("from the disc\n")}),
			Step{Expect: "Shell> ", Send: "type fs0:note\r"}, Step{Expect: "from the disc"}),
		bootsCD("boot-mach", "GNU Mach finds its machine, and then misses its servers", "firmware: bios", mach,
			Expect("GNU Mach 1.8", "No bootstrap code loaded")...),
		withNIC,
	}
}
