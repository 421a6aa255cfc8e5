package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/internal/limits"
	"ringo/node/vm"
	"ringo/storage/pool"
)

const testSuffix = "-test"

func (d *definition) testPrefix() string { return d.diskPrefix() + "test-" }

// testNotes tell the VM of a failover test from any other of its name.
func (d *definition) testNotes() string {
	return "Failover test of the replica " + d.Name + " (" + d.ID + ")"
}

// TestNode is the node that has the failover test of a replica, or "".
func (m *Manager) TestNode(name string) string {
	node, _ := m.tests.Get(name)
	return string(node)
}

func (m *Manager) checkNoTest(name string) error {
	if m.TestNode(name) != "" {
		return errcode.Conflict.Suggest("the replica "+name+" has a failover test", remedy.EndFailoverTest.For(name))
	}
	return nil
}

// abandonTest fails if a failover test prevents a promotion or a removal. A test on an unreachable node only
// causes a note: it uses its own copies of the volumes, and could not be ended anyway.
func (m *Manager) abandonTest(ctx context.Context, name string) (notes []string, err error) {
	node := m.TestNode(name)
	if node == "" || node == m.env.Self || m.env.Answers(ctx, node) {
		return nil, m.checkNoTest(name)
	}
	return []string{fmt.Sprintf("node %s does not answer, and keeps the VM %s%s of the failover test; delete that and its volumes when the node is back", node, name, testSuffix)}, ctx.Err()
}

// Test begins a task that starts a VM on copies of a replica's volumes. The syncs go on beside that VM.
func (m *Manager) Test(user, name string, o v1.TestReplica) (*task.Task, error) {
	if o.Network != "" && !slices.Contains(m.networks(), o.Network) {
		return nil, fault.Field("network", "the node has no network %s; there are %q", limits.Quote(o.Network), m.networks())
	}
	return m.start(user, name, "test", interrupting, func(ctx context.Context, d *definition, t *task.Task) error {
		if err := m.checkNoTest(name); err != nil {
			return err
		}
		h, err := m.lockAndLoadAt(d, o.Point)
		if err != nil {
			return err
		}
		defer h.unlock()
		x, err := h.intactAt(o.Point)
		if err != nil {
			return err
		}
		return h.test(ctx, x, o.Network, t)
	})
}

func (h *lockedReplica) test(ctx context.Context, x *instant, network string, t *task.Task) error {
	name := h.Name + testSuffix
	var volumes []string
	for _, k := range x.Disks {
		volumes = append(volumes, fmt.Sprint(strings.TrimSuffix(k.Volume, nameOf(k.Volume)), h.testPrefix(), k.Number))
	}
	p, err := h.plan(x, name, volumes, map[string]string{"": network})
	check := p.RestoreVM
	check.Check = true
	if err == nil {
		err = h.env.DefineVM(check)
	}
	if err == nil {
		_, err = h.tests.Set(ctx, h.Name, []byte(h.env.Self))
	}
	if err != nil {
		return err
	}
	defer h.env.Events.Changed("replicas")
	if err = h.clone(ctx, x, volumes, t); err == nil {
		err = h.env.DefineVM(p.RestoreVM)
	}
	if err != nil {
		return errors.Join(err, h.endTest(context.WithoutCancel(ctx), h.definition))
	}
	t.SetResult(fmt.Sprintf("the VM %s has copies of the replica's disks as of %s UTC; end the test with: ringoctl replica test --end %s", name, x.Taken.UTC().Format(time.DateTime), h.Name))
	v, err := h.env.Node.VMs.Find(name)
	if err == nil {
		err = v.Start()
	}
	return err
}

// clone copies the snapshots of an instant into new volumes with the given
// names.
func (h *lockedReplica) clone(ctx context.Context, x *instant, volumes []string, t *task.Task) error {
	var done uint64
	for i, k := range x.Disks {
		p, from, err := h.env.Node.Pools.Volume(k.Snapshot)
		if err == nil {
			err = p.Copy(from, nameOf(volumes[i]), pool.CopyOptions{Progress: func(n uint64) error {
				done += n
				t.Progress(done, max(done, x.size()))
				return ctx.Err()
			}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// EndTest stops and deletes the VM of a failover test, with its snapshots and volumes.
func (m *Manager) EndTest(ctx context.Context, name string) error {
	end, err := m.begin(ctx, name, interrupting)
	if err != nil {
		return err
	}
	defer end()
	d, err := m.find(name)
	if err != nil {
		return err
	}
	if m.TestNode(name) == "" {
		return errcode.NotFound.New("the replica "+name+" has no failover test", "")
	}
	return m.endTest(ctx, d)
}

func (m *Manager) endTest(ctx context.Context, d *definition) error {
	defer m.env.Events.Changed("replicas")
	defer m.env.Events.Changed("volumes")
	n, name := m.env.Node, d.Name+testSuffix
	isCopy := func(full string) bool { return strings.HasPrefix(nameOf(full), d.testPrefix()) }
	if v, err := n.VMs.Find(name); err == nil && (v.Latest().Notes == d.testNotes() || slices.ContainsFunc(v.Latest().Volumes(), isCopy)) {
		if vm.IsOn(v.Status().State) {
			err = v.Stop()
		}
		snapshots, _ := n.Snapshots.List(name) // a VM that is gone has none
		for _, s := range snapshots {
			err = cmp.Or(err, n.Snapshots.Delete(name, s.Name))
		}
		if err = cmp.Or(err, m.env.DeleteVM(ctx, name)); err != nil {
			return err
		}
	}
	for _, p := range n.Pools.Stores() {
		for _, v := range p.Volumes() {
			// One that another VM has by now stays with it.
			if full := p.Name + "/" + v.Name; isCopy(full) && !v.Snapshot && m.checkUnused(ctx, full) == nil {
				if err := p.Delete(v.Name); err != nil {
					return err
				}
			}
		}
	}
	m.tests.Delete(ctx, d.Name)
	return nil
}
