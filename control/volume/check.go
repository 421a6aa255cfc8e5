package volume

import (
	"context"
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/task"
	"ringo/internal/background"
	"ringo/storage/clusterpool"
)

// Check checks a cluster pool, with data also the copies of its volumes. It returns its report, and
// fails if that has problems.
func (m *Manager) Check(ctx context.Context, name string, data bool) (report []string, err error) {
	pools, err := m.checkable(name)
	if err != nil {
		return nil, err
	}
	r, err := pools.Check(ctx, name, data)
	if err != nil {
		return nil, err
	}
	report = []string{fmt.Sprintf("%s: %d volumes checked, %d problems", name, r.Volumes, len(r.Problems))}
	if data {
		report = append(report, fmt.Sprintf("%d MiB are equal in all current copies", r.Compared>>20))
	}
	if len(r.Busy) > 0 {
		report = append(report, "in use, so only their labels and headers were checked: "+strings.Join(r.Busy, ", ")+"; a scrub verifies their data")
	}
	if len(r.Problems) > 0 {
		err = errcode.Internal.New(fmt.Sprintf("the pool has %d problems, such as: %s", len(r.Problems), r.Problems[0]), "")
	}
	return append(report, r.Problems...), err
}

// StartCheck starts a task that checks a pool. The task's result is the report.
func (m *Manager) StartCheck(user, name string, data bool) (*task.Task, error) {
	if _, err := m.checkable(name); err != nil {
		return nil, err
	}
	return m.tasks.Start(user, "check pool "+name, 0, func(ctx context.Context, t *task.Task) error {
		defer background.Enter()()
		report, err := m.Check(ctx, name, data)
		t.SetResult(report...)
		return err
	})
}

func (m *Manager) checkable(name string) (*clusterpool.Manager, error) {
	if pools := m.node.Pools.Manager(name); pools != nil {
		return pools, nil
	}
	if _, err := m.node.Pools.Find(name); err != nil {
		return nil, err
	}
	return nil, errcode.Invalid.Suggest(name+" is a plain pool on one device, and this needs a local pool or a cluster pool", remedy.CreateLocalPool)
}
