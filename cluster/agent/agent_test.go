package agent

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/journal"
	"ringo/cluster/agent/link"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/storage/ram"
)

// machine is a node whose VMs only have names.
type machine struct {
	*Agent
	name  string
	links *link.Links

	mu    sync.Mutex
	runs  map[string]bool
	until map[string]time.Time
}

func (m *machine) Fence(*state.VM) error { return nil }

func (m *machine) Run(v *state.VM) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.runs[v.Name] = true
}

func (m *machine) Halt(vm string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.runs, vm)
}

func (m *machine) RunUntil(vm string, t time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.until[vm] = t
}

func (m *machine) running(vm string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runs[vm] && time.Now().Before(m.until[vm])
}

// rack is some machines with a network between them.
type rack struct {
	t        *testing.T
	keys     *linktest.Installation
	machines []*machine
	net      linktest.Network
}

func (r *rack) add(name string, j *journal.Journal) *machine {
	// Real nodes do not tick at the same instant, which would split one election in ten.
	time.Sleep(13 * time.Millisecond)
	m := &machine{name: name, runs: map[string]bool{}, until: map[string]time.Time{}}
	listener := r.net.Listen(name)
	m.links = link.New(link.Config{
		Keys:    r.keys.Node(r.t, name),
		Dial:    r.net.Dial,
		Receive: func(x *core.Message) { m.Receive(x) },
		Log:     func(string, ...any) {},
	})
	m.Agent = New(Config{
		Core:    core.Options{Name: name, Memory: 8 << 30, CPUs: 4, Peers: []string{"a", "b", "c"}},
		Journal: j, Host: m, Send: m.links.Send,
		Notice: func(n core.Notice) { r.t.Logf("%v %s: %v", time.Now().Format("05.000"), name, n) },
	})
	m.Agent.Start()
	go func() { _ = m.links.Serve(listener) }()
	r.machines = append(r.machines, m)
	return m
}

func (m *machine) stop() {
	m.Agent.Close()
	m.links.Close()
}

func (r *rack) owner(vm string) (owner *machine) {
	for _, m := range r.machines {
		if m.running(vm) {
			require.Nil(r.t, owner, "%s runs twice", vm)
			owner = m
		}
	}
	return owner
}

// TestCluster makes a cluster of three nodes, moves a VM, and loses a node.
func TestCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rack{t: t, keys: linktest.New(t)}
		disk := func() *journal.Journal {
			j, err := journal.Create(ram.NewBytes(make([]byte, 1<<20), false))
			require.NoError(t, err)
			return j
		}
		first := disk()
		require.NoError(t, first.Append(core.Create(state.Member{Name: "a"}).Write()))
		a := r.add("a", first)
		b, c := r.add("b", disk()), r.add("c", disk())
		ctx := t.Context()
		time.Sleep(5 * time.Second)
		for _, name := range []string{"b", "c"} {
			require.NoError(t, a.Propose(ctx, state.Change{AddMember: &state.Member{Name: name}}))
		}
		require.ErrorIs(t, a.Propose(ctx, state.Change{AddMember: &state.Member{Name: "b"}}), state.ErrExists)
		time.Sleep(5 * time.Second)
		for i := range 6 {
			require.NoError(t, c.Propose(ctx, state.Change{Define: &state.VM{Name: fmt.Sprint("vm", i), Memory: 1 << 30, CPUs: 1, On: true}}))
		}
		time.Sleep(2 * time.Second)
		for i := range 6 {
			require.NotNil(t, r.owner(fmt.Sprint("vm", i)), "vm%d", i)
		}

		from := r.owner("vm0")
		to := b
		if from == b {
			to = c
		}
		from.RunUntil("vm0", time.Time{}) // it stands still
		var epoch uint64
		require.NoError(t, from.visit(func(v View) { epoch = v.VMs["vm0"].Epoch }))
		require.NoError(t, from.CommitMigration(ctx, "vm0", epoch, to.name))
		time.Sleep(time.Second)
		require.Same(t, to, r.owner("vm0"))

		a.stop()
		time.Sleep(6 * time.Second)
		for i := range 6 {
			owner := r.owner(fmt.Sprint("vm", i))
			require.NotNil(t, owner, "vm%d", i)
			require.NotSame(t, a, owner)
		}
		b.stop()
		short, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		require.ErrorIs(t, c.Propose(short, state.Change{SetPower: &state.SetPower{VM: "vm0", Version: 1}}), context.DeadlineExceeded)
		for i := range 6 {
			require.Nil(t, r.owner(fmt.Sprint("vm", i)), "one of three nodes alone runs nothing")
		}
		require.ErrorIs(t, a.Propose(ctx, state.Change{}), ErrStopped)
		c.stop()
	})
}

// TestTheLeaderLeaves: the others go on without the only one that votes.
func TestTheLeaderLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rack{t: t, keys: linktest.New(t)}
		disk := func() *journal.Journal {
			j, err := journal.Create(ram.NewBytes(make([]byte, 1<<20), false))
			require.NoError(t, err)
			return j
		}
		first := disk()
		require.NoError(t, first.Append(core.Create(state.Member{Name: "a"}).Write()))
		a := r.add("a", first)
		b := r.add("b", disk())
		time.Sleep(5 * time.Second)
		require.NoError(t, a.Propose(t.Context(), state.Change{AddMember: &state.Member{Name: "b"}}))
		time.Sleep(5 * time.Second)
		require.NoError(t, a.visit(func(v View) { require.Equal(t, []string{"a"}, v.Voters) }))
		require.NoError(t, b.Propose(t.Context(), state.Change{RemoveMember: &state.RemoveMember{Name: "a"}}))
		time.Sleep(10 * time.Second)
		require.NoError(t, b.visit(func(v View) {
			require.Equal(t, "b", v.Leader)
			require.Equal(t, []string{"b"}, v.Voters)
			require.Len(t, v.Members, 1)
		}))
		a.stop()
		require.NoError(t, b.Propose(t.Context(), state.Change{Define: &state.VM{Name: "web", On: true}}))
		time.Sleep(5 * time.Second)
		require.Same(t, b, r.owner("web"))
		b.stop()
	})
}
