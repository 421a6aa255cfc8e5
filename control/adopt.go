package control

import (
	"context"
	"fmt"

	"go.yaml.in/yaml/v4"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/task"
)

// StartAdopt takes a pool over from a cluster that is gone, and defines the HA VMs that last had its
// volumes, in a task. After a failure the pool keeps the LUNs that were taken, for another attempt.
func (p *Pools) StartAdopt(ctx context.Context, u User, name string, a v1.Adopt) (*task.Task, error) {
	m, err := p.manager()
	if err != nil {
		return nil, err
	}
	luns, err := p.parseLUNs(a.LUNs)
	if err != nil {
		return nil, err
	}
	if known := m.State().Pools[name]; known != nil && !known.Adopting {
		return nil, fault.New(fault.Conflict, "name: the cluster has a pool "+name+" already", "choose another name")
	}
	if err := p.checkName(ctx, u, name); err != nil {
		return nil, err
	}
	return p.local.Tasks.Start(u.Name, "adopt pool "+name, 0, func(ctx context.Context, t *task.Task) error {
		for _, l := range luns {
			if hasLUN(m, name, l) {
				continue
			}
			if err := p.add(ctx, u, m, name, l, v1.AddLUN{Adopt: true}); err != nil {
				return err
			}
		}
		found, err := m.Adopt(ctx, name, a.Force)
		if err != nil {
			return err
		}
		lines := []string{fmt.Sprintf("%s: adopted, with %d volumes", name, found.Volumes)}
		for _, warning := range found.Warnings {
			lines = append(lines, "warning: "+warning)
		}
		for _, text := range found.Definitions {
			if vm, err := p.defineAdopted(ctx, text); err != nil {
				lines = append(lines, fmt.Sprintf("warning: VM %s is not defined: %s", vm, fault.Summary(err)))
			} else {
				lines = append(lines, "VM "+vm+": defined, protected and stopped")
			}
		}
		t.SetResult(lines...)
		return nil
	})
}

// defineAdopted makes a stopped HA VM of a definition from a LUN, and returns its name.
func (p *Pools) defineAdopted(ctx context.Context, text string) (string, error) {
	var d struct{ Name string }
	if err := yaml.Unmarshal([]byte(text), &d); err != nil {
		return "", err
	}
	if _, err := p.node.VMs.Find(d.Name); err == nil || p.member.VM(d.Name) != nil {
		return d.Name, fault.New(fault.Conflict, "its name is taken", "")
	}
	return d.Name, p.commit(ctx, func(ctx context.Context, m *member.Member) error {
		return m.Define(ctx, state.VM{Name: d.Name, Definition: text})
	})
}
