package qemutests

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/u-root/u-root/pkg/cpio"
)

// Ways of Linux to start another kernel, for Case.Kexec (qemu-tests/kexecinit).
const (
	KexecFile  = "file"
	KexecHigh  = "high"
	KexecSplit = "split"
)

// makeKexec has the machine boot Linux, with image, options and bundle on its initial
// RAM disk. Linux unpacks one archive after the other.
func (l Lab) makeKexec(m *Machine) error {
	files := []cpio.Record{cpio.StaticFile("ringo.options", m.Append, 0o644)}
	for name, path := range map[string]string{"ringo": m.KernelPath, "ringo.bundle": m.InitrdPath} {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		files = append(files, cpio.StaticFile(name, string(data), 0o644))
	}
	if err := l.Need("cache/vmlinuz-cloud", &m.KernelPath); err != nil {
		return err
	}
	var first string
	if err := l.Need("cache/initramfs-kexec.cpio", &first); err != nil {
		return err
	}
	data, err := os.ReadFile(first)
	if err != nil {
		return err
	}
	all := bytes.NewBuffer(data)
	w := cpio.Newc.Writer(all)
	if err := cpio.WriteRecords(w, files); err != nil {
		return err
	}
	if err := cpio.WriteTrailer(w); err != nil {
		return err
	}
	m.InitrdPath = filepath.Join(l.folder(), m.Name+".cpio")
	m.Append = "console=ttyS0 quiet cryptomgr.notests ringo.kexec=" + m.Kexec
	return os.WriteFile(m.InitrdPath, all.Bytes(), 0o644)
}
