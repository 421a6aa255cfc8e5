package archtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestControlHasNoSetters(t *testing.T) {
	for _, wrong := range tree(t).LateWiring() {
		t.Error(wrong)
	}
}

func TestLateWiring(t *testing.T) {
	for _, c := range []struct {
		file, code string
		refused    bool
	}{
		{"control/a/a.go", "func (m *M) SetCluster(c Cluster) { m.cluster = c }", true},
		{"control/a/a.go", "func (m *M) IdentifyBy(f func() string) { m.id = f }", true},
		{"control/a/a.go", "func (m *M) KeepIn(t replicated.Table) { m.reverts.table.Store(&t) }", true},
		{"control/a/a.go", "func (m *M) AddUsers(f ...func()) { m.users = append(m.users, f...) }", true},
		{"control/a.go", "func f() { n.Pools.SetClient(c) }", true},
		{"control/a.go", "func f() { x.Tasks.Ended = g }", true},
		{"control/a.go", "func f() { x.Tasks = task.New(g) }", false},
		{"control/a/a.go", "func (t *T) SetResult(lines ...string) { t.lines = lines }", false},
		{"control/a/a.go", "func (m *M) SetPolicy(p Policy) error { m.policy = p; return m.save() }", false},
		{"control/a/a.go", "func (m *M) Lend(c Cluster) { w.cluster = c }", false},
		{"control/a/a.go", "func (m *M) Run(ctx context.Context, h Host) { m.host = h }", false},
		{"control/a/a.go", "func f() { t.SetResult(text) }", false},
		{"control/a/atest/a.go", "func (m *M) SetFaults(f Faults) { m.faults = f }", false},
		{"node/a.go", "func (m *M) SetCluster(c Cluster) { m.cluster = c }", false},
	} {
		wrong := Tree{c.file: []byte("package a\n" + c.code)}.LateWiring()
		assert.Equal(t, c.refused, len(wrong) > 0, c.code)
	}
}
