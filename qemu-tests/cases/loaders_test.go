package cases

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// sign signs an EFI application with the key that a Secure machine trusts.
func sign(t *testing.T, file string) {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	command(t, 0, "openssl", "pkey", "-in", qt.SecureKey+".key", "-passin", "pass:snakeoil", "-out", key)
	command(t, 0, "sbsign", "--key", key, "--cert", qt.SecureKey+".pem", "--output", file, file)
}

// example returns the block of docs/operate/boot.md that has a text in it.
func example(t *testing.T, text string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/operate/boot.md")
	require.NoError(t, err)
	for i, block := range strings.Split(string(page), "```\n") {
		if i%2 == 1 && strings.Contains(block, text) {
			return block
		}
	}
	t.Fatalf("docs/operate/boot.md has no example with %q", text)
	return ""
}

// TestLoaderSecureBoot: firmware with Secure Boot starts the file if it is signed, by an ordinary
// tool, and refuses it if it is not.
func TestLoaderSecureBoot(t *testing.T) {
	tier.SoakOnly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		sign bool
		want string
	}{
		"signed": {true, "ringo> "}, "unsigned": {false, "Access Denied"},
	} {
		t.Run(name, func(t *testing.T) {
			m := prepared(t, qt.Case{UEFI: true, Secure: true, Volume: true})
			file := filepath.Join(m.VolumeImage, "EFI", "BOOT", "BOOTX64.EFI")
			if c.sign {
				sign(t, file)
			}
			_, out := powerOn(t, m, "stdio")
			require.Equal(t, c.want, out.until("ringo> ", "Access Denied"))
		})
	}
}

// TestLoaderUnified: image, options and bundle are one signed file, made as the manual says.
func TestLoaderUnified(t *testing.T) {
	tier.SoakOnly(t)
	m := prepared(t, greeting(qt.Case{UEFI: true, Secure: true, Volume: true}))
	folder, work := filepath.Join(m.VolumeImage, "EFI", "BOOT"), t.TempDir()
	file := filepath.Join(folder, "BOOTX64.EFI")
	command(t, 0, "mv", file, filepath.Join(work, "ringo"))
	command(t, 0, "mv", filepath.Join(folder, "ringo.bundle"), filepath.Join(work, "my.bundle"))
	command(t, 0, "env", "-C", work, "sh", "-ec", strings.Replace(example(t, "objcopy"), "panic=reboot", "atach=no", 1))
	command(t, 0, "mv", filepath.Join(work, "unified.efi"), file)
	sign(t, file)
	_, out := powerOn(t, m, "stdio")
	out.expect(t, "option atach is not known", "hello from a tiny guest")
}

// TestLoaderHandover: GRUB's linuxefi, which is what linux does in some distributions.
func TestLoaderHandover(t *testing.T) {
	m := prepared(t, greeting(qt.Case{UEFI: true, Volume: true}))
	file := filepath.Join(m.VolumeImage, "EFI", "BOOT", "BOOTX64.EFI")
	require.NoError(t, os.Rename(file, filepath.Join(m.VolumeImage, "ringo")))
	script := filepath.Join(t.TempDir(), "grub.cfg")
	require.NoError(t, os.WriteFile(script, []byte("linuxefi /ringo atach=no\ninitrdefi /EFI/BOOT/ringo.bundle\nboot\n"), 0o644))
	command(t, 0, "grub-mkimage", "-O", "x86_64-efi", "-p", "/", "-c", script, "-o", file, "part_msdos", "fat", "linuxefi", "boot")
	_, out := powerOn(t, m, "stdio")
	out.expect(t, ", 2 CPUs at", "option atach is not known", "hello from a tiny guest")
}

// TestLoaderSystemd: the boot loader brings options and bundle.
func TestLoaderSystemd(t *testing.T) {
	tier.SoakOnly(t)
	m := prepared(t, qt.Case{UEFI: true, Volume: true, Broken: []byte("no archive")})
	folder := filepath.Join(m.VolumeImage, "EFI", "BOOT")
	require.NoError(t, os.Rename(filepath.Join(folder, "BOOTX64.EFI"), filepath.Join(m.VolumeImage, "ringo.efi")))
	require.NoError(t, os.Rename(filepath.Join(folder, "ringo.bundle"), filepath.Join(m.VolumeImage, "my.bundle")))
	command(t, 0, "cp", "/usr/lib/systemd/boot/efi/systemd-bootx64.efi", filepath.Join(folder, "BOOTX64.EFI"))
	entries := filepath.Join(m.VolumeImage, "loader", "entries")
	require.NoError(t, os.MkdirAll(entries, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(entries, "ringo.conf"),
		[]byte("title Ringo\nlinux /ringo.efi\ninitrd /my.bundle\noptions atach=no\n"), 0o644))
	_, out := powerOn(t, m, "stdio")
	out.expect(t, "option atach is not known", "broken archive at byte 0")
}

// TestLoaderOptions: options that the firmware gives to the file name a bundle of the same
// volume. Here its shell is who starts the file.
func TestLoaderOptions(t *testing.T) {
	tier.SoakOnly(t)
	m := prepared(t, qt.Case{UEFI: true, Volume: true, Broken: []byte("no archive")})
	folder := filepath.Join(m.VolumeImage, "EFI", "BOOT")
	require.NoError(t, os.Rename(filepath.Join(folder, "BOOTX64.EFI"), filepath.Join(m.VolumeImage, "ringo.efi")))
	require.NoError(t, os.Rename(filepath.Join(folder, "ringo.bundle"), filepath.Join(folder, "my.bundle")))
	require.NoError(t, os.WriteFile(filepath.Join(m.VolumeImage, "startup.nsh"),
		[]byte("fs0:\r\nringo.efi atach=no initrd=\\EFI\\BOOT\\my.bundle\r\n"), 0o644))
	_, out := powerOn(t, m, "stdio")
	out.expect(t, "option atach is not known", "broken archive at byte 0")
}

// TestLoaderKexec: a Linux that UEFI firmware has started passes on the firmware's tables;
// and the image finds a place below 4 GiB beside itself and its bundle.
func TestLoaderKexec(t *testing.T) {
	tier.SoakOnly(t)
	t.Parallel()
	for name, s := range map[string]qt.Case{
		"UEFI":         {UEFI: true, Kexec: qt.KexecFile},
		"high-5-level": {Kexec: qt.KexecHigh, CPU: qt.EPYC + ",+la57", Args: []string{"-machine", "pc,max-ram-below-4g=512M"}},
		"split":        {Kexec: qt.KexecSplit, Args: []string{"-machine", "pc,max-ram-below-4g=512M"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := prepared(t, greeting(s))
			_, out := powerOn(t, m, "stdio")
			out.expect(t, ", 2 CPUs at", "hello from a tiny guest")
		})
	}
}
