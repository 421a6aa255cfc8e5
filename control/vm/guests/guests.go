package guests

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/node/guestagent"
	"ringo/node/health"
	"ringo/node/vm"
)

const (
	maxPassword = 256  // bytes
	maxPath     = 4096 // bytes
	// fullPercent is the usage above which a guest's file system raises an alert.
	fullPercent = 95
)

// Manager talks to the guest agents of this node's VMs. It is safe for concurrent use.
type Manager struct {
	VMs   *vm.Manager
	Tasks *task.Manager
}

func (m *Manager) agent(name string) (*guestagent.Client, error) {
	v, err := m.VMs.Find(name)
	if err != nil {
		return nil, err
	}
	return v.Agent().Client()
}

// SetPassword sets the password of a guest's user.
func (m *Manager) SetPassword(ctx context.Context, name string, p v1.GuestPassword) error {
	const lineEnds = "\x00\r\n" // chpasswd reads lines of USER:PASSWORD
	switch {
	case strings.ContainsAny(p.User, lineEnds+":"):
		return fault.Field("user", "it has a colon or a line break")
	case p.Password == "" || len(p.Password) > maxPassword || strings.ContainsAny(p.Password, lineEnds):
		return fault.Field("password", "expected one line of 1 to %d bytes", maxPassword)
	}
	a, err := m.agent(name)
	if err != nil {
		return err
	}
	return a.SetPassword(ctx, p.User, p.Password)
}

// Start starts a program in a guest.
func (m *Manager) Start(ctx context.Context, name string, c v1.GuestCommand) (p v1.GuestProcess, err error) {
	switch {
	case len(c.Command) == 0 || c.Command[0] == "":
		return p, fault.Field("command", "it names no program")
	case slices.ContainsFunc(c.Command, func(word string) bool { return strings.Contains(word, "\x00") }):
		return p, fault.Field("command", "it has a NUL character")
	case len(c.Stdin) > v1.MaxGuestInput:
		return p, fault.Field("stdin", "it has more than %d KiB; copy it to a file in the guest", v1.MaxGuestInput>>10)
	}
	a, err := m.agent(name)
	if err == nil {
		p.PID, err = a.Start(ctx, c.Command, c.Stdin)
	}
	return p, err
}

// Process returns the state of a program that Start has started.
func (m *Manager) Process(ctx context.Context, name string, pid int64) (v1.GuestProcess, error) {
	a, err := m.agent(name)
	if err != nil {
		return v1.GuestProcess{}, err
	}
	return a.Process(ctx, pid)
}

// agentForFile checks that path is an absolute file name, and returns the VM's agent.
func (m *Manager) agentForFile(name, path string) (*guestagent.Client, error) {
	absolute := strings.HasPrefix(path, "/") || strings.HasPrefix(path, `\\`) || len(path) > 2 && path[1] == ':'
	switch {
	case !absolute || len(path) > maxPath || strings.Contains(path, "\x00"):
		return nil, fault.Field("path", `expected an absolute path, such as /etc/hosts or C:\notes.txt`)
	case strings.TrimRight(path, `/\`) != path:
		return nil, fault.Field("path", "it names a folder; add the name of the file")
	}
	return m.agent(name)
}

// ReadFile copies a guest's file to w.
func (m *Manager) ReadFile(ctx context.Context, name, path string, w io.Writer) error {
	a, err := m.agentForFile(name, path)
	if err != nil {
		return err
	}
	return a.ReadFile(ctx, path, w)
}

// WriteFile creates or replaces a guest's file. size is negative if it is unknown.
func (m *Manager) WriteFile(ctx context.Context, name, path string, r io.Reader, size int64) error {
	if size > v1.MaxGuestFile {
		return guestagent.ErrFileTooLarge
	}
	a, err := m.agentForFile(name, path)
	if err != nil {
		return err
	}
	return a.WriteFile(ctx, path, r)
}

// Problems returns one problem for each VM that has a nearly full file system.
func (m *Manager) Problems() (all []health.Problem) {
	for _, v := range m.VMs.List() {
		g := v.Agent().Guest()
		if g == nil {
			continue
		}
		var full []string
		for _, f := range g.FileSystems {
			if 100*float64(f.Size-f.Free) > fullPercent*float64(f.Size) {
				full = append(full, f.Path)
			}
		}
		if len(full) == 0 {
			continue
		}
		which := fmt.Sprintf("%q", full[0])
		if len(full) > 1 {
			which += fmt.Sprintf(" and %d more", len(full)-1)
		}
		all = append(all, health.Warningf(health.GuestFileSystem, "vm "+v.Name(), "the VM %s has used more than %d %% of its file system %s", v.Name(), fullPercent, which))
	}
	return all
}
