package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/internal/release"
)

// renameAndReplace renames db to orders, and starts a new VM db on the same node.
func (p *powered) renameAndReplace() {
	p.t.Helper()
	p.done(p.VMs().Rename(p.t.Context(), "db", client.Any, "orders"))
	time.Sleep(3 * time.Second)
	_, err := p.onNodeOf("orders").VMs().Define(p.t.Context(), v1.NewDefinition{Text: "{name: db, memory: 8M, kernel: talk}"})
	require.NoError(p.t, err)
	p.start()
	time.Sleep(3 * time.Second)
}

func (p *powered) onNodeOf(vm string) *client.Client {
	return p.nodes[p.named(vm).Node[0]-'a'].As("ann")
}

// tasksOf returns the tasks of a VM by their titles.
func (p *powered) tasksOf(vm string) map[string]v1.Task {
	var all []v1.Task
	require.NoError(p.t, p.Do(p.t.Context(), http.MethodGet, "/v1/tasks?cluster=true&all=true&vm="+vm, "", nil, &all))
	byTitle := map[string]v1.Task{}
	for _, t := range all {
		byTitle[t.What] = t
	}
	return byTitle
}

// plotted returns for how many samples the plots of each VM on the node of orders show memory.
func (p *powered) plotted() map[string]int {
	var h v1.History
	require.NoError(p.t, p.onNodeOf("orders").Do(p.t.Context(), http.MethodGet, "/v1/history", "", nil, &h))
	samples := map[string]int{}
	for name, series := range h.VMs {
		for _, memory := range series.Memory {
			if memory > 0 {
				samples[name]++
			}
		}
	}
	return samples
}

func (p *powered) parentOf(vm string) string {
	all, err := p.Snapshots().List(p.t.Context(), vm)
	require.NoError(p.t, err)
	for _, s := range all {
		if s.Parent {
			return s.Name
		}
	}
	return ""
}

// leaveRecords gives db tasks, a revert and two minutes of plots.
func (p *powered) leaveRecords() {
	ctx := p.t.Context()
	for _, name := range []string{"early", "late"} {
		p.done(p.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: name}))
		time.Sleep(2 * time.Second)
	}
	p.done(p.Snapshots().Revert(ctx, "db", "early"))
	time.Sleep(2 * time.Minute)
}

func (p *powered) requireRecordsFollowed() {
	t := p.t
	require.Contains(t, p.tasksOf("orders"), "snapshot early of VM db")
	require.Contains(t, p.tasksOf("id:"+p.named("orders").ID), "rename VM db to orders")
	require.Contains(t, p.tasksOf("orders"), "revert VM db to snapshot early")
	require.Empty(t, p.tasksOf("db"))
	require.Equal(t, "early", p.parentOf("orders"))
	require.GreaterOrEqual(t, p.plotted()["orders"], 11)
	require.LessOrEqual(t, p.plotted()["db"], 1)
}

func TestRecordsFollowARename(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx, id := t.Context(), p.get().ID
		p.leaveRecords()
		_, err := p.Alerts().Silence(ctx, v1.NewSilence{Object: "vm db", For: 3600})
		require.NoError(t, err)
		p.renameAndReplace()
		p.requireRecordsFollowed()

		task := p.tasksOf("orders")["snapshot early of VM db"]
		require.Equal(t, "orders", task.VM)
		require.Equal(t, id, task.VMID)
		silences, err := p.Alerts().Silences(ctx)
		require.NoError(t, err)
		require.Equal(t, "vm orders", silences[0].Object)
		audit, err := p.Access().Audit(ctx, v1.AuditQuery{Action: "rename-vm"})
		require.NoError(t, err)
		e := audit.Entries[0]
		require.Equal(t, []string{"db", "orders", id}, []string{e.Object, e.VM, e.VMID})
		audit, err = p.Access().Audit(ctx, v1.AuditQuery{Action: "create-vm-text"})
		require.NoError(t, err)
		e = audit.Entries[0]
		require.Equal(t, []string{"db", "db", p.get().ID}, []string{e.Object, e.VM, e.VMID}, "of the namesake")
	})
}

func TestLogEntriesStayWithARenamedVM(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		old := p.get().ID
		p.done(p.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "secret"}))
		p.renameAndReplace()
		p.done(p.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "fresh"}))
		entries, err := p.onNodeOf("orders").Node().Log(t.Context(), "info")
		require.NoError(t, err)
		texts := map[string]string{}
		for _, e := range entries {
			texts[e.VMID] += e.Text + "\n"
		}
		require.Regexp(t, "VM db: .*secret", texts[old])
		require.Contains(t, texts[old], "VM orders: was renamed from db")
		require.NotContains(t, texts[old], "fresh")
		require.Regexp(t, "VM db: .*fresh", texts[p.get().ID])
		require.NotRegexp(t, "secret|renamed", texts[p.get().ID])
	})
}

func TestAUserWithTagsReadsNoLog(t *testing.T) {
	s := newSite(t)
	_, err := s.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Tags: "shop"})
	require.NoError(t, err)
	for _, path := range []string{"/v1/log", "/v1/log/history"} {
		refused(t, http.StatusForbidden, s.As("oli").Do(t.Context(), http.MethodGet, path, "", nil, nil))
	}
}

func TestRecordsFromBeforeTheIDFollowARename(t *testing.T) {
	withAndWithoutHAAt(t, release.Level04, "kernel: talk", func(t *testing.T, p *powered) {
		p.leaveRecords()
		for _, n := range p.nodes {
			n.Node.Prove(func() bool { return true })
		}
		time.Sleep(5 * time.Second)
		require.NoError(t, p.nodes[0].Member().Finalize(t.Context()))
		time.Sleep(5 * time.Second)
		p.renameAndReplace()
		p.requireRecordsFollowed()
	})
}

func TestAFailbackBringsBackARenamedVM(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx, home := t.Context(), p.get().Node
		drained := p.onNodeOf("db")
		completes(t, drained)(drained.Cluster().Drain(ctx, v1.Drain{}))
		time.Sleep(3 * time.Second)
		p.renameAndReplace()
		require.Equal(t, "orders: is back", completes(t, drained)(drained.Cluster().Failback(ctx)))
		require.Equal(t, home, p.named("orders").Node)
		require.NotEqual(t, home, p.named("db").Node)
	})
}

// The tests of forwards use the real clock, since the network stack of a NAT gateway stops the fake one.
func TestTheForwardsOfAClusterFollowARename(t *testing.T) {
	t.Parallel()
	i, ctx := install(t), t.Context()
	site := i.NewRack().AddCluster(i, "a")[0]
	ann := site.As("ann")
	const network = "networks:\n- {name: lab, nat: 192.168.50.0/24, forwards: [tcp/8000=web:80, tcp/8001=web2:80]}\n"
	shared, err := ann.Settings().Shared(ctx)
	require.NoError(t, err)
	_, err = ann.Settings().ApplyShared(ctx, shared.Version, shared.Text+network, false)
	require.NoError(t, err)
	requireForwardFollows(t, ann)
	shared, err = ann.Settings().Shared(ctx)
	require.NoError(t, err)
	require.Contains(t, shared.Text, "tcp/8000=shop:80")
	require.Contains(t, shared.Text, "tcp/8001=web2:80")

	_, err = ann.VMs().Act(ctx, "shop", client.Any, v1.ActionStop)
	require.NoError(t, err)
	require.NoError(t, ann.VMs().Delete(ctx, "shop", client.Any))
	shared, err = ann.Settings().Shared(ctx)
	require.NoError(t, err)
	require.NotContains(t, shared.Text, "tcp/8000", "the next VM of that name must not get it")
	require.Contains(t, shared.Text, "tcp/8001=web2:80")
}

func TestTheForwardsOfASingleNodeFollowARename(t *testing.T) {
	t.Parallel()
	site := install(t).Add("a")
	require.NoError(t, site.Node.Editor.Change(func(t *settings.Tree) error {
		return t.Put("networks", "lab", []byte("{name: lab, nat: 192.168.50.0/24, forwards: tcp/8000=web:80}"))
	}))
	requireForwardFollows(t, site.As("ann"))
}

// requireForwardFollows starts and renames web, to which the first forward of the network lab leads.
func requireForwardFollows(t *testing.T, c *client.Client) {
	ctx := t.Context()
	_, err := c.VMs().Define(ctx, v1.NewDefinition{Text: "{name: web, memory: 8M, kernel: talk, nics: [{network: lab}]}"})
	require.NoError(t, err)
	_, err = c.VMs().Act(ctx, "web", client.Any, v1.ActionStart)
	require.NoError(t, err)
	forward := func() v1.NATForward {
		all, err := c.Node().Networks(ctx)
		require.NoError(t, err)
		return all[slices.IndexFunc(all, func(w v1.Network) bool { return w.Name == "lab" })].NAT.Forwards[0]
	}
	before := forward()
	require.NotEmpty(t, before.Target)
	result := completes(t, c)(c.VMs().Rename(ctx, "web", client.Any, "shop"))
	require.Equal(t, "the port forwards of network lab lead to shop", result)
	require.Equal(t, v1.NATForward{Forward: "tcp/8000=shop:80", Target: before.Target}, forward())
}
