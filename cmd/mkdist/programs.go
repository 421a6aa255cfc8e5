package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// program is ringoctl for one kind of PC.
type program struct {
	system, arch string // in Go's words
	data         []byte
}

// systems lists the platforms for which ringoctl is built.
var systems = []program{
	{system: "linux", arch: "amd64"}, {system: "linux", arch: "arm64"},
	{system: "darwin", arch: "arm64"}, {system: "darwin", arch: "amd64"},
	{system: "windows", arch: "amd64"},
}

// name is what users call the system.
func (p *program) name() string {
	if p.system == "darwin" {
		return "macos"
	}
	return p.system
}

// file is the program's own name there.
func (p *program) file() string {
	if p.system == "windows" {
		return "ringoctl.exe"
	}
	return "ringoctl"
}

// buildPrograms builds ringoctl for every system.
func (r *release) buildPrograms() ([]program, error) {
	dir, err := os.MkdirTemp("", "ringo-dist-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	var all []program
	for _, p := range systems {
		out := filepath.Join(dir, "ringoctl")
		c := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags", "-s -w -X main.packaged="+r.version, "-o", out, "./cmd/ringoctl")
		c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.system, "GOARCH="+p.arch)
		if text, err := c.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("ringoctl for %s/%s: %w\n%s", p.system, p.arch, err, text)
		}
		if p.data, err = os.ReadFile(out); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// ask runs the ringoctl that this PC can run, and gives what it prints.
func ask(programs []program, args ...string) ([]byte, error) {
	for _, p := range programs {
		if p.system != runtime.GOOS || p.arch != runtime.GOARCH {
			continue
		}
		dir, err := os.MkdirTemp("", "ringo-dist-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		file := filepath.Join(dir, p.file())
		if err := os.WriteFile(file, p.data, 0o700); err != nil {
			return nil, err
		}
		out, err := exec.Command(file, args...).Output()
		if err != nil {
			return nil, fmt.Errorf("ringoctl %q: %w", args, err)
		}
		return out, nil
	}
	return nil, fmt.Errorf("ringoctl is not built for this PC, a %s/%s", runtime.GOOS, runtime.GOARCH)
}
