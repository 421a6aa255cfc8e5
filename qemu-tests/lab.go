package qemutests

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"ringo/api/bundle"
)

// ErrAbsent: something that a test needs is not on this machine, so that it
// cannot run.
var ErrAbsent = errors.New("not there")

// Lab is where tests find what they boot and leave what they have seen.
type Lab struct {
	Build string // the build folder
	KVM   bool   // this PC's KVM runs the cases of QEMU that do not need TCG
}

// folder is where logs and bundles go.
func (l Lab) folder() string { return filepath.Join(l.Build, "qemu-tests") }

// Prepare finds or makes the files that a test case boots.
func (l Lab) Prepare(s Case) (*Machine, error) {
	if s.Nested != nil {
		return l.prepareNested(s)
	}
	kvm := l.KVM && s.KeepsTCG() == ""
	if s.Emulator == NewerQEMU {
		s.Emulator = filepath.Join(l.Build, NewerQEMU)
	}
	if _, err := exec.LookPath(s.Emulator); err != nil {
		return nil, fmt.Errorf("%w: emulator %s (scripts/install.sh installs the emulators)", ErrAbsent, s.Emulator)
	}
	if err := os.MkdirAll(l.folder(), 0o755); err != nil {
		return nil, err
	}
	m := &Machine{Case: s, kvm: kvm}
	if err := errors.Join(l.files(m), l.Need(s.NVMe, &m.nvme)); err != nil {
		return nil, err
	}
	if m.Cloud {
		from := m.nvme
		m.nvme = filepath.Join(l.folder(), s.Name+".nvme")
		if err := makeCloudDisk(from, m.nvme); err != nil {
			return nil, err
		}
	}
	if m.UEFI {
		if err := l.firmware(m); err != nil {
			return nil, err
		}
	}
	switch {
	case m.CD || m.Stick || m.Updatable:
		m.Disc = filepath.Join(l.folder(), s.Name+".iso")
		return m, makeDisc(m)
	case m.Volume:
		return m, l.makeVolume(m)
	case m.Kexec != "":
		return m, l.makeKexec(m)
	}
	return m, nil
}

// files finds the image or kernel and what goes with it.
func (l Lab) files(m *Machine) error {
	if m.Kernel != "" {
		return errors.Join(l.Need(m.Kernel, &m.KernelPath), l.Need(m.Initrd, &m.InitrdPath))
	}
	err := l.Need(cmp.Or(m.Image, "ringo"), &m.KernelPath)
	if err != nil {
		return err
	}
	m.InitrdPath, err = l.bundle(m.Case)
	return err
}

// makeDisc writes the CD image.
func makeDisc(m *Machine) error {
	if _, err := exec.LookPath("grub-mkrescue"); err != nil {
		return fmt.Errorf("%w: grub-mkrescue (scripts/install.sh installs GRUB)", ErrAbsent)
	}
	script, err := FromRoot("scripts/iso.sh")
	if err != nil {
		return err
	}
	if own, err := exec.LookPath(m.KernelPath + ".iso.sh"); err == nil { // an earlier release has its own layout
		script = own
	}
	args := []string{m.Disc, m.KernelPath, m.Append, m.InitrdPath}
	if m.Updatable {
		args = append([]string{"-u"}, args...)
	}
	out, err := exec.Command(script, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, clip(string(out)))
	}
	return nil
}

// FromRoot finds a file of this source tree from any folder in it.
func FromRoot(name string) (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; ; dir = filepath.Dir(dir) {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("%w: %s above the current folder", ErrAbsent, name)
		}
	}
}

// Need gives the path of a file of the build folder; no name is no file.
func (l Lab) Need(name string, path *string) error {
	if name == "" {
		return nil
	}
	*path = filepath.Join(l.Build, name)
	if found, _ := filepath.Glob(*path); len(found) == 1 { // a * stands for a version
		*path = found[0]
	}
	if _, err := os.Stat(*path); err != nil {
		return fmt.Errorf("%w: %s (make install image guests)", ErrAbsent, *path)
	}
	return nil
}

// bundle writes the test case's bundle and gives its path; "" if it has none.
func (l Lab) bundle(s Case) (string, error) {
	data := s.Broken
	if s.Config != "" {
		made, err := l.makeBundle(s)
		if err != nil {
			return "", err
		}
		data = made
	}
	if s.Drivers {
		pack, err := l.Read(Source{Build: "ringo.drivers"})
		if err != nil {
			return "", err
		}
		data = slices.Concat(data, pack)
	}
	if data == nil {
		return "", nil
	}
	path := filepath.Join(l.folder(), s.Name+".bundle")
	return path, os.WriteFile(path, data, 0o644)
}

// makeBundle archives ringo.yaml and the test case's files, without a check: it
// is the node that shall find what is wrong.
func (l Lab) makeBundle(s Case) ([]byte, error) {
	files := []bundle.File{{Name: bundle.ConfigName, Data: []byte(s.Config)}}
	for name, source := range s.Files {
		data, err := l.Read(source)
		if err != nil {
			return nil, err
		}
		files = append(files, bundle.File{Name: name, Data: data})
	}
	var out bytes.Buffer
	err := bundle.Write(&out, files)
	return out.Bytes(), err
}

// Read gives the contents of a file.
func (l Lab) Read(s Source) ([]byte, error) {
	if then := s.Then; then != nil {
		s.Then = nil
		first, err1 := l.Read(s)
		rest, err2 := l.Read(*then)
		return append(first, rest...), errors.Join(err1, err2)
	}
	if s.Bytes != nil {
		return s.Bytes(), nil
	}
	if s.Archive != nil {
		return s.Archive(l)
	}
	if s.Medium != nil {
		return l.makeMedium(s.Medium)
	}
	var path string
	if err := l.Need(s.Build, &path); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(path)
	if err != nil || s.Make == nil {
		return data, err
	}
	return s.Make(data)
}
