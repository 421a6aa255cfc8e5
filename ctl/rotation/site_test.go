package rotation_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/ctl/rotation"
	"ringo/frontend/server/servertest"
	"ringo/hv"
)

// site is an installation on a fake clock, with its administrator's PC.
type site struct {
	*servertest.Installation
	t         *testing.T
	addresses map[string]string // the contexts
	warnings  []string
}

func onSite(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Minute) }) // for dials that outlive the servers
		s := &site{Installation: servertest.Install(t), t: t, addresses: map[string]string{}}
		s.Network = servertest.NewNetwork()
		require.NoError(t, s.Keys.WriteUser("ann", s.Keys.Path))
		test(t, s)
	})
}

// cluster makes one of the nodes a, b and c, of which c has no context. The HA VM db runs on a volume that
// is mirrored between the disks of a and b.
func (s *site) cluster() (a, b, c *servertest.Site) {
	all := s.NewRack().AddCluster(s.Installation, "a", "b", "c")
	a, b, c = all[0], all[1], all[2]
	s.addresses["a"], s.addresses["b"] = a.Address, b.Address
	ctx, admin := s.t.Context(), s.admin(a)
	_, err := admin.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"a:data", "b:data"}})
	require.NoError(s.t, err)
	require.NoError(s.t, admin.Volumes().Create(ctx, "tank/db", 1<<20))
	_, err = admin.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 8 << 20, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "tank/db"}}})
	require.NoError(s.t, err)
	require.NoError(s.t, admin.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
	_, err = admin.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
	require.NoError(s.t, err)
	time.Sleep(2 * time.Second)
	return a, b, c
}

// admin is a client with what the key folder has now.
func (s *site) admin(n *servertest.Site) *client.Client { return n.From(s.Keys.Path) }

// rotator is a new run of ringoctl.
func (s *site) rotator() *rotation.Rotator {
	var err error
	s.Keys, err = keys.Open(s.Keys.Path)
	require.NoError(s.t, err)
	s.warnings = nil
	return &rotation.Rotator{
		Folder: s.Keys, Addresses: s.addresses, Dial: client.DialWith(s.Network.Dial),
		Report: func(string) {}, Warn: func(line string) { s.warnings = append(s.warnings, line) },
	}
}

// interrupted runs a command again and again, and interrupts it whenever one node has taken a step. between
// is called with each report.
func (s *site) interrupted(command func(*rotation.Rotator, context.Context) error, between func(report string)) (reports []string) {
	for {
		ctx, cancel := context.WithCancel(s.t.Context())
		r := s.rotator()
		r.Force = true // it must not take the interrupt for a failure
		r.Report = func(line string) {
			reports = append(reports, line)
			cancel()
		}
		err := command(r, ctx)
		cancel()
		if err == nil {
			require.Empty(s.t, s.warnings)
			return reports
		}
		require.ErrorIs(s.t, err, context.Canceled)
		between(reports[len(reports)-1])
	}
}

// copyOfFolder is the key folder as it is now.
func (s *site) copyOfFolder() *keys.Folder {
	dir := filepath.Join(s.t.TempDir(), "copy")
	require.NoError(s.t, os.CopyFS(dir, os.DirFS(s.Keys.Path)))
	f, err := keys.Open(dir)
	require.NoError(s.t, err)
	return f
}

// requireAllAnswer checks that the administrator reaches each node, and each node all members.
func (s *site) requireAllAnswer(when string, nodes ...*servertest.Site) {
	s.t.Helper()
	for _, n := range nodes {
		all, err := s.admin(n).Access().Keys(s.t.Context())
		require.NoError(s.t, err, when)
		for _, k := range all {
			require.Empty(s.t, k.Problem, "%s: %s asks %s", when, n.Name, k.Node)
		}
	}
}

func leased(n *servertest.Site) (is bool) {
	is, _ = member.Read(n.Member(), func(v agent.View) bool { return v.Leased })
	return is
}

// watchLeases fails the test if one of the nodes is ever without a lease, until stop is called.
func (s *site) watchLeases(nodes ...*servertest.Site) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			if i := slices.IndexFunc(nodes, func(n *servertest.Site) bool { return !leased(n) }); i >= 0 {
				s.t.Errorf("%s has lost its lease", nodes[i].Name)
				return
			}
		}
	})
	stop = func() {
		cancel()
		watching.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// owner is the node on which db runs, which has started it once.
func (s *site) owner(nodes ...*servertest.Site) *servertest.Site {
	s.t.Helper()
	for _, n := range nodes {
		if v, err := n.Node.VMs.Find("db"); err == nil && v.Status().State == hv.StateRunning {
			require.EqualValues(s.t, 1, v.Status().Starts)
			return n
		}
	}
	require.FailNow(s.t, "db does not run")
	return nil
}

// bystander is one of the nodes on which db does not run.
func (s *site) bystander(a, b, c *servertest.Site) (*servertest.Site, []*servertest.Site) {
	if s.owner(a, b, c) == c {
		return b, []*servertest.Site{a, c}
	}
	return c, []*servertest.Site{a, b}
}

// reboot starts a node with the keys of a bundle; nil: its first.
func reboot(n *servertest.Site, k *keys.Node) {
	n.Fail()
	n.Boot(k)
	time.Sleep(8 * time.Second)
}

// withToken is a client that trusts what the folder does, and has no certificate.
func (s *site) withToken(n *servertest.Site, token string) *client.Client {
	return n.From(s.Keys.Path, func(c *client.Config) { c.User, c.Token = nil, token })
}

func (s *site) ping(c *client.Client) error {
	_, err := c.Node().Get(s.t.Context())
	return err
}
