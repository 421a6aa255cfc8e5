package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// ruledCluster has the nodes a and b. start makes an HA VM, and nodeOf tells where one runs.
func ruledCluster(t *testing.T) (c *client.Client, start func(string, v1.Protect), nodeOf func(string) string) {
	i := install(t)
	i.CPUs = 64
	a := &site{i.NewRack().AddCluster(i, "a", "b")[0], t}
	c = a.As("ann")
	nodeOf = func(name string) string {
		vms := a.Cluster(t).VMs
		if at := slices.IndexFunc(vms, func(v v1.ClusterVM) bool { return v.Name == name && v.State == v1.StateRunning }); at >= 0 {
			return vms[at].Node
		}
		return ""
	}
	return c, func(name string, p v1.Protect) { a.runHAVM(name, 16*mib, p) }, nodeOf
}

func TestStrictNodes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c, start, nodeOf := ruledCluster(t)
		ctx, bound := t.Context(), v1.Protect{Nodes: "b", Strict: true, Together: "shop"}
		start("db", bound)
		start("app", v1.Protect{Together: "shop"})
		require.Equal(t, "bb", nodeOf("db")+nodeOf("app"))
		wait := func(path string, body any) error {
			var task v1.Task
			require.NoError(t, c.On("b").Do(ctx, http.MethodPost, path, client.Any, body, &task))
			return c.On("b").Wait(ctx, task.ID, nil)
		}
		require.ErrorContains(t, wait("/v1/vms/db/move", v1.Move{To: "a"}), "may run only on b")
		require.ErrorContains(t, wait("/v1/cluster/drain", v1.Drain{Check: true}), "may run only on b")
		for p, why := range map[v1.Protect]string{{Nodes: "a", Strict: true}: "runs on b", {Nodes: "c"}: `no node "c"`, {Strict: true}: "it needs nodes"} {
			require.ErrorContains(t, c.VMs().SetProtection(ctx, "db", p), why)
		}
		refused(t, http.StatusUnprocessableEntity, c.VMs().SetProtection(ctx, "db", v1.Protect{Nodes: "c"}))
		require.ErrorContains(t, c.VMs().SetProtection(ctx, "other", bound), "no HA VM")
		_, err := c.VMs().Patch(ctx, "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "notes", Value: "licensed"}}})
		require.NoError(t, err)
		kept, err := c.VMs().Protection(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, bound, kept)

		require.NoError(t, c.VMs().SetProtection(ctx, "db", v1.Protect{Nodes: "a", Together: "shop"}))
		require.NoError(t, wait("/v1/cluster/balance", nil))
		eventually(t, "the group has followed", func() bool { return nodeOf("db")+nodeOf("app") == "aa" })
	})
}

func TestAStrictVMBecomesNoLocalVMElsewhere(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c, _, _ := ruledCluster(t)
		ctx := t.Context()
		_, err := c.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 16 * mib, Kernel: "talk"})
		require.NoError(t, err)
		require.NoError(t, c.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: "b", Strict: true}))
		require.ErrorContains(t, c.VMs().Unprotect(ctx, "db", client.Any), "may run only on b")
		require.NoError(t, c.On("b").VMs().Unprotect(ctx, "db", client.Any))
	})
}

func TestTheBackupOfAStrictVMIsTestedOnlyOnItsNodes(t *testing.T) {
	tier.Long(t)
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		i.Memory = 256 * mib
		r := i.NewRack()
		r.Serve = servertest.WithTarget(targettest.NewMemory())
		s := &site{r.AddCluster(i, "a", "b")[0], t}
		c := s.As("ann")
		_, err := c.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 16 * mib, Kernel: "talk"})
		require.NoError(t, err)
		s.backUp("db")
		require.NoError(t, c.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: "b", Strict: true}))
		all := fetch[[]v1.Backup](t, c, "/v1/backup-targets/offsite/backups/db")
		test := func(node string) error {
			return c.On(node).Do(ctx, http.MethodPost, "/v1/backup-targets/offsite/tests", client.Any, v1.BackupTest{Backup: all[0].ID, Seconds: 1}, nil)
		}
		require.ErrorContains(t, test("a"), "may run only on b")
		eventually(t, "b knows the target, and tests it", func() bool { return test("b") == nil })
	})
}

// TestAutomaticBalancing moves a VM once. After a user has moved it back it rests, and another goes.
func TestAutomaticBalancing(t *testing.T) {
	tier.Long(t)
	onFakeClock(t, func(t *testing.T) {
		c, start, nodeOf := ruledCluster(t)
		ctx := t.Context()
		where := func() string { return nodeOf("x") + nodeOf("y") }
		for _, name := range []string{"x", "y"} {
			start(name, v1.Protect{Nodes: "a"})
			require.NoError(t, c.VMs().SetProtection(ctx, name, v1.Protect{}))
		}
		require.NoError(t, c.Cluster().SetBalancing(ctx, true))
		time.Sleep(place.Interval + time.Minute)
		require.Equal(t, "aa", where(), "after one proposal")
		time.Sleep(place.Interval)
		require.Equal(t, "ba", where())

		var task v1.Task
		require.NoError(t, c.On("b").Do(ctx, http.MethodPost, "/v1/vms/x/move", client.Any, v1.Move{To: "a"}, &task))
		time.Sleep(2 * place.Interval)
		require.Equal(t, "ab", where())
	})
}
