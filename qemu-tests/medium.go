package qemutests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Medium is the image of a CD or a disk that a guest's firmware boots.
type Medium struct {
	Files map[string]Source // by their paths on it
	// Script is a shell script that makes the file image of the folder files.
	Script string
}

// GrubCD is an ISO that boots by UEFI and by BIOS, from a CD drive or as a disk. Its GRUB talks
// on the serial port and runs commands.
func GrubCD(commands string, files map[string]Source) Source {
	const terminal = "serial\nterminal_input --append serial\nterminal_output --append serial\n"
	m := &Medium{
		Files:  map[string]Source{"boot/grub/grub.cfg": Text(terminal + commands + "\n")},
		Script: "grub-mkrescue --fonts= --locales= --themes= -o image files",
	}
	for name, s := range files {
		m.Files[name] = s
	}
	return Source{Medium: m}
}

func Text(s string) Source { return Source{Bytes: func() []byte { return []byte(s) }} }

func (l Lab) makeMedium(m *Medium) ([]byte, error) {
	dir, err := os.MkdirTemp("", "ringo-medium")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	for name, s := range m.Files {
		path := filepath.Join(dir, "files", name)
		data, err := l.Read(s)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(path), 0o755)
		}
		if err == nil {
			err = os.WriteFile(path, data, 0o644)
		}
		if err != nil {
			return nil, err
		}
	}
	cmd := exec.Command("sh", "-ec", m.Script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", m.Script, err, out)
	}
	return os.ReadFile(filepath.Join(dir, "image"))
}
