package nodetest

import (
	"testing"

	"ringo/storage/disktest"
)

// Installed makes a disk of 2 MiB with the kernels talk and crash, of which its boot
// configuration starts one. Without mke2fs the test is skipped.
func Installed(t testing.TB, starts string) []byte {
	t.Helper()
	return disktest.Ext4(t, "2M", map[string]string{
		"boot/talk": string(Kernel(t, "talk")), "boot/crash": string(Kernel(t, "crash")),
		"boot/grub/grub.cfg": "menuentry 'The one' {\nlinux /boot/" + starts + " root=/dev/vda\n}\n",
	}, "-O", "^has_journal")
}
