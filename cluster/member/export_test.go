package member

import (
	"context"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
	"ringo/internal/release"
	"ringo/node"
	"ringo/storage/block"
)

// Scratch destroys the log on a volume.
func Scratch(d block.Disk) error { return block.WriteAt(d, make([]byte, 1<<18), bootstrapSize) }

// Forget has a node not know what the processor of another one has.
func Forget(m *Member, name string) {
	_ = m.View(func(v agent.View) { v.Members[name].Processor = nil })
}

// Host has a node run VMs as a cluster tells it. off is called when it gives one back, and why.
func Host(n *node.Node, off func(vm string, epoch uint64, why error)) interface {
	agent.Host
	Close()
} {
	return closer{newHost(n, "self", off, func(bool) *cpuid.Baseline { return nil })}
}

type closer struct{ *host }

// Close ends what runs there.
func (c closer) Close() { c.close() }

// DefineUnchecked gives the cluster a definition without a look at it.
func (m *Member) DefineUnchecked(ctx context.Context, v state.VM) error {
	return m.propose(ctx, state.Change{Define: &v})
}

// ForgetFeatures has a node take another for one of an earlier version, which announces none.
func ForgetFeatures(m *Member, name string) {
	_ = m.View(func(v agent.View) { v.Members[name].Features = nil })
}

// PeekNVRAM reads the NVRAM of a stopped VM as a status does.
func (m *Member) PeekNVRAM(name string) ([]byte, error) { return m.session().PeekNVRAM(name) }

// SetLevel gives a cluster any level, or none.
func SetLevel(ctx context.Context, m *Member, l release.Level) error {
	var p state.Policy
	_ = m.View(func(v agent.View) { p = v.Policy })
	p.Level = l
	return m.propose(ctx, state.Change{Policy: &p})
}

// WaitStopped waits for the end of a VM that nobody has asked to stop.
func (m *Member) WaitStopped(ctx context.Context, name string) error {
	return m.waitStopped(ctx, name, false)
}

// View lets a test assert on a member's view, or falsify it.
func (m *Member) View(f func(agent.View)) error {
	_, err := Read(m, func(v agent.View) bool {
		f(v)
		return true
	})
	return err
}
