package extlinux

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/image"
	"ringo/boot/loader"
	"ringo/testkit/alloctest"
)

// volume has one file.
type volume string

func (volume) Name() string                           { return "hd0" }
func (volume) UUID() string                           { return "" }
func (volume) Label() string                          { return "" }
func (volume) List(string) ([]string, error)          { return nil, errors.New("absent") }
func (v volume) Open(path string) (image.File, error) { return bytes.NewReader([]byte(v)), nil }

func TestChoose(t *testing.T) {
	const menu = `
DEFAULT menu.c32
PROMPT 0
MENU TITLE Boot
LABEL old
  MENU LABEL Linux old
  LINUX vmlinuz-old
LABEL virt
  MENU DEFAULT
  MENU LABEL ^Linux virt
  LINUX vmlinuz-virt
  INITRD early,initramfs-virt
  APPEND root=UUID=1 modules=ext4	console=ttyS0
`
	for _, c := range []struct{ text, title, kernel, initrd, line string }{
		{menu, "Linux virt", "/boot/vmlinuz-virt", "/boot/early /boot/initramfs-virt", "BOOT_IMAGE=vmlinuz-virt root=UUID=1 modules=ext4 console=ttyS0"},
		{"default b\nappend ro\nlabel a\nkernel /a\nlabel B\nkernel /b\n", "B", "/b", "", "BOOT_IMAGE=/b ro"},
		{"label x\nkernel chain.c32\nlabel a\nkernel /a\nappend initrd=i quiet\n", "a", "/a", "/boot/i", "BOOT_IMAGE=/a initrd=i quiet"},
	} {
		got, err := Choose(loader.Ref{Volume: volume(c.text), Path: "/boot/extlinux.conf"})
		require.NoError(t, err)
		initrd := ""
		for i, r := range got.Initrd {
			if i > 0 {
				initrd += " "
			}
			initrd += r.Path
		}
		require.Equal(t, []string{c.title, c.kernel, c.initrd, c.line}, []string{got.Title, got.Kernel.Path, initrd, got.Cmdline})
	}
	_, err := Choose(loader.Ref{Volume: volume("DEFAULT x"), Path: "/extlinux.conf"})
	require.EqualError(t, err, "/extlinux.conf: the boot configuration cannot be used: no entry has a Linux kernel")
	_, err = Choose(loader.Ref{Volume: volume(strings.Repeat("LABEL\n", 100_000)), Path: "/extlinux.conf"})
	require.ErrorIs(t, err, loader.ErrLimit)
}

func FuzzChoose(f *testing.F) {
	f.Add("DEFAULT a\nLABEL a\nLINUX k\nINITRD i,j\nAPPEND x\nMENU DEFAULT\n")
	f.Fuzz(func(t *testing.T, text string) {
		defer alloctest.Watch(t, 500*len(text))()
		c, err := Choose(loader.Ref{Volume: volume(text), Path: "/extlinux.conf"})
		if err == nil {
			require.NotEmpty(t, c.Kernel.Path)
		}
	})
}
