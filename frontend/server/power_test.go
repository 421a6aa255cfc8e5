package server_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/internal/release"
	"ringo/node/nodetest"
)

// powered is the VM db on the member b of a cluster. Requests go to the member a.
type powered struct {
	t     *testing.T
	nodes []*servertest.Site
	*client.Client
}

// withAndWithoutHA runs a test with a running VM that has the volume tank/db and some more keys.
func withAndWithoutHA(t *testing.T, keys string, test func(*testing.T, *powered)) {
	withAndWithoutHAAt(t, release.Newest, keys, test)
}

// withAndWithoutHAAt does so in a cluster with a level.
func withAndWithoutHAAt(t *testing.T, level release.Level, keys string, test func(*testing.T, *powered)) {
	t.Parallel()
	for _, kind := range []string{"local", "ha"} {
		t.Run(kind, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				i, ctx := install(t), t.Context()
				i.Level = level
				rack := i.NewRack()
				i.More = "  - {name: deaf, memory: 8M, kernel: deaf}\n" + i.More // for its kernel
				nodes := rack.AddCluster(i, "a", "b", "c")
				p, b := &powered{t, nodes, nodes[0].As("ann")}, nodes[1].As("ann")
				_, err := b.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
				require.NoError(t, err)
				require.NoError(t, nodes[1].Control.Volumes.Create("tank/db", mib, 0))
				require.NoError(t, nodes[1].Node.Editor.Define("db", []byte("{name: db, memory: 8M, disks: [{volume: tank/db}], "+keys+"}"), ""))
				if kind == "ha" {
					require.NoError(t, b.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
				}
				time.Sleep(time.Second)
				p.start()
				test(t, p)
			})
		})
	}
}

func (p *powered) get() v1.VM { return p.named("db") }

func (p *powered) named(name string) v1.VM {
	p.t.Helper()
	all, err := p.VMs().ListCluster(p.t.Context())
	require.NoError(p.t, err)
	for _, v := range all {
		if v.Name == name {
			return v
		}
	}
	return v1.VM{}
}

func (p *powered) start() {
	p.t.Helper()
	_, err := p.VMs().Act(p.t.Context(), "db", client.Any, v1.ActionStart)
	require.NoError(p.t, err)
	eventually(p.t, "it runs", func() bool { return p.get().State == v1.StateRunning })
	time.Sleep(time.Second)
}

// site returns the node of the running VM.
func (p *powered) site() *servertest.Site { return p.nodes[p.get().Node[0]-'a'] }

func (p *powered) done(task v1.Task, err error) string {
	p.t.Helper()
	return completes(p.t, p.Client)(task, err)
}

func (p *powered) fails(task v1.Task, err error) string {
	p.t.Helper()
	_, err = finish(p.t, p.Client)(task, err)
	require.Error(p.t, err)
	return err.Error()
}

func (p *powered) edit(edits ...v1.Edit) error {
	return p.Do(p.t.Context(), http.MethodPatch, "/v1/vms/db", client.Any, v1.VMPatch{Edits: edits}, nil)
}

func (p *powered) set(key, value string) {
	p.t.Helper()
	require.NoError(p.t, p.edit(v1.Edit{Op: v1.EditSet, Key: key, Value: value}))
	time.Sleep(time.Second)
}

func TestShutdownIsDoneWhenTheVMIsOff(t *testing.T) {
	withAndWithoutHA(t, "kernel: deaf, shutdown-timeout: 3m, on-poweroff: restart", func(t *testing.T, p *powered) {
		ctx, begin := t.Context(), time.Now()
		require.Contains(t, p.fails(p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{})), "the guest of db has not shut down in 3m0s")
		require.InDelta(t, 180, time.Since(begin).Seconds(), 2)
		require.Equal(t, v1.StateRunning, p.get().State)

		require.Contains(t, p.done(p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{Timeout: 5, Force: true})), "was powered off")
		require.Equal(t, v1.StateStopped, p.get().State)
		require.Equal(t, "it was off already", p.done(p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{})))

		p.start()
		task, err := p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{})
		time.Sleep(2 * time.Minute)
		p.site().FindVM("db").Terminal().Type([]byte("L"))
		require.Empty(t, p.done(task, err))
		require.Equal(t, v1.StateStopped, p.get().State)

		p.start()
		task, err = p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{Force: true})
		time.Sleep(time.Second)
		require.NoError(t, p.site().FindVM("db").Reset())
		require.Contains(t, p.fails(task, err), "it was reset")

		_, err = p.VMs().Act(ctx, "db", client.Any, v1.ActionShutdown)
		require.NoError(t, err)
		history, err := p.Tasks().ListCluster(ctx, true)
		require.NoError(t, err)
		for _, x := range history {
			require.False(t, strings.HasPrefix(x.What, "shutdown") && x.State == v1.TaskDone, "a mere request")
		}
	})
}

func TestRebootAppliesPendingChanges(t *testing.T) {
	withAndWithoutHA(t, "kernel: deaf", func(t *testing.T, p *powered) {
		ctx, before := t.Context(), p.get()
		p.set("kernel", "talk")
		require.Contains(t, p.fails(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{Timeout: 10})), "has not shut down in 10s")
		require.Len(t, p.get().Pending, 1)
		require.Contains(t, p.done(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{Timeout: 10, Force: true})), "was powered off")
		p.set("memory", "10M")
		require.Empty(t, p.done(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{})))
		time.Sleep(time.Minute)
		v := p.get()
		require.Equal(t, []any{v1.StateRunning, before.Node, before.Starts + 2, uint64(10 * mib)}, []any{v.State, v.Node, v.Starts, v.Definition.Memory})
		require.Empty(t, v.Pending)

		p.set("kernel", "deaf")
		p.done(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{}))
		task, err := p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{})
		time.Sleep(time.Second)
		_, stopErr := p.VMs().Act(ctx, "db", client.Any, v1.ActionStop)
		require.NoError(t, stopErr)
		p.fails(task, err)
		time.Sleep(time.Minute)
		require.Equal(t, v1.StateStopped, p.get().State, "a stop wins")
		require.Contains(t, p.fails(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{})), "is off")
	})
}

func TestDeleteProtection(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx := t.Context()
		take := func(name string) {
			var task v1.Task
			err := p.Do(ctx, http.MethodPost, "/v1/vms/db/snapshots", "", v1.NewSnapshot{Name: name, DisksOnly: true}, &task)
			p.done(task, err)
		}
		p.set("delete-protection", "true")
		require.Empty(t, p.get().Pending)
		to := "c"
		if p.get().Node == to {
			to = "b"
		}
		p.done(p.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: to}))
		p.set("delete-protection", "false")
		take("unprotected")
		p.set("delete-protection", "true")
		at, ha := p.site(), p.get().Protected
		require.NoError(t, at.Control.Snapshots.Revert(ctx, "db", "unprotected", func(uint64) {}))
		time.Sleep(5 * time.Second)

		text, err := p.VMs().Text(ctx, "db")
		require.NoError(t, err)
		_, withDisks := p.VMs().DeleteWithDisks(ctx, "db", client.Any, v1.DeleteWithDisks{Snapshots: true})
		replace := at.As("ann").Exports().Restore(ctx, v1.RestoreVM{Name: "db", Text: text.Text, Replace: true})
		attempts := map[string]error{
			"delete": p.VMs().Delete(ctx, "db", client.Any), "with disks": withDisks, "replace": replace,
			"remove a disk": p.edit(v1.Edit{Op: v1.EditRemove, Key: "disks[0]"}),
			"delete volume": p.Volumes().Delete(ctx, "tank/db", client.Any),
			"on its node":   at.Control.Volumes.Delete("tank/db", nil),
			"shrink":        at.Control.Volumes.Resize("tank/db", mib/2, nil),
		}
		if !ha {
			all, version, err := at.Node.Config.Text()
			require.NoError(t, err)
			attempts["apply"] = at.Node.Editor.Apply([]byte(strings.Replace(string(all), "name: db", "name: other-db", 1)), version)
		}
		for what, err := range attempts {
			require.ErrorContains(t, err, "the VM db has delete protection", what)
		}

		if ha {
			require.NoError(t, p.VMs().Unprotect(ctx, "db", client.Any))
		} else {
			require.NoError(t, p.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
		}
		time.Sleep(5 * time.Second)
		p.set("delete-protection", "false")
		require.NoError(t, p.VMs().Delete(ctx, "db", client.Any))
	})
}

func TestHibernation(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk, on-poweroff: restart", func(t *testing.T, p *powered) {
		ctx, first := t.Context(), p.get()
		stamp := func() string {
			v := p.site().FindVM("db")
			v.Terminal().Type([]byte("W"))
			time.Sleep(time.Second)
			return nodetest.Output(v)
		}
		require.Equal(t, "ready\r\nw", stamp())
		at := p.site()
		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		time.Sleep(time.Minute)
		v := p.get()
		require.Equal(t, []any{v1.StateStopped, true, v1.ReasonHibernated}, []any{v.State, v.Hibernated, v.Reason})
		require.ErrorContains(t, p.Volumes().Delete(ctx, "tank/db", client.Any), "is hibernated")
		p.set("memory", "10M")
		want := "ready\r\nww"
		if first.Protected {
			var drain v1.Task
			err := at.As("ann").Do(ctx, http.MethodPost, "/v1/cluster/drain", "", v1.Drain{}, &drain)
			p.done(drain, err)
			want = "w"
		}
		p.start()
		require.Equal(t, want, stamp())
		v = p.get()
		require.Equal(t, first.Protected, v.Node != first.Node)
		require.Len(t, v.Pending, 1)
		require.ErrorContains(t, p.VMs().DiscardSavedState(ctx, "db", client.Any), "is not hibernated")

		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		require.NoError(t, p.VMs().DiscardSavedState(ctx, "db", client.Any))
		p.start()
		require.True(t, strings.HasSuffix(stamp(), "ready\r\nw"))

		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		require.NoError(t, p.VMs().Delete(ctx, "db", client.Any))
		require.NoError(t, p.Volumes().Delete(ctx, "tank/db", client.Any), "its saved state is gone with it")
	})
}

func TestARunningVMWithoutAnIDHibernatesForARename(t *testing.T) {
	withAndWithoutHAAt(t, release.Level04, "kernel: talk", func(t *testing.T, p *powered) {
		ctx := t.Context()
		_, err := p.VMs().Rename(ctx, "db", client.Any, "orders")
		require.ErrorContains(t, err, "--hibernate")
		_, err = p.VMs().RenameWith(ctx, "db", client.Any, v1.Rename{Name: "-", Hibernate: true})
		require.ErrorContains(t, err, "expected letters")
		resumed := func(name string) {
			t.Helper()
			v := p.named(name)
			require.Equal(t, []any{v1.StateRunning, 0}, []any{v.State, len(v.Pending)})
			guest := p.nodes[v.Node[0]-'a'].FindVM(name)
			guest.Terminal().Type([]byte("W"))
			time.Sleep(time.Second)
			// A local VM keeps its scrollback.
			require.Equal(t, "w", strings.TrimPrefix(nodetest.Output(guest), "ready\r\n"), "it has not booted")
		}
		p.done(p.VMs().RenameWith(ctx, "db", client.Any, v1.Rename{Name: "orders", Hibernate: true}))
		resumed("orders")
		require.Empty(t, p.get().Name)

		// The saved state's name makes this one too long, which shows when the VM is off.
		task, err := p.VMs().RenameWith(ctx, "orders", client.Any, v1.Rename{Name: strings.Repeat("n", 57), Hibernate: true})
		require.NoError(t, err)
		require.ErrorContains(t, p.Wait(ctx, task.ID, nil), "at most")
		require.Equal(t, v1.StateRunning, p.named("orders").State)
	})
}

func TestAHibernatedVMMigrates(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		nodes := i.NewRack().AddCluster(i, "a", "b")
		p := &powered{t, nodes, nodes[0].As("ann")}
		require.NoError(t, nodes[0].Control.Volumes.Create("main/db", 64<<10, 0))
		nodetest.Mark(t, nodes[0].Node, "main/db", 1)
		require.NoError(t, nodes[0].Node.Editor.Define("db", []byte("{name: db, memory: 8M, kernel: talk, disks: [{volume: main/db}]}"), ""))
		p.start()
		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		p.done(p.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b"}))
		require.True(t, p.get().Hibernated)
		p.start()
		require.Empty(t, nodetest.Output(nodes[1].FindVM("db")), "it has not booted")
	})
}
