package guests

import (
	"context"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/node/guestagent"
)

// StartTrim starts a task in which a guest discards the free blocks of its file systems. The result has a line for
// each. The task fails if none was trimmed.
func (m *Manager) StartTrim(u users.User, name string) (*task.Task, error) {
	a, err := m.agent(name)
	if err != nil {
		return nil, err
	}
	return m.Tasks.OfVM(name).Start(u.Name, "trim the file systems of VM "+name, 0, func(ctx context.Context, t *task.Task) error {
		all, err := a.Trim(ctx)
		if err != nil {
			return err
		}
		var lines []string
		for _, f := range all {
			lines = append(lines, describeTrim(f))
		}
		t.SetResult(lines...)
		if !slices.ContainsFunc(all, func(f guestagent.Trimmed) bool { return f.Error == "" }) {
			return errcode.Conflict.New("the guest could trim none of its file systems", "check that its disks are volumes, and that it has a driver which discards")
		}
		return nil
	})
}

func describeTrim(f guestagent.Trimmed) string {
	const mib = 1 << 20
	switch {
	case f.Error != "":
		return f.Path + ": not trimmed: " + f.Error
	case f.Bytes < mib:
		return f.Path + ": trimmed"
	}
	return f.Path + ": trimmed " + bundle.FormatSize(f.Bytes/mib*mib)
}
