package web_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestTheVMsOfALostNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, ctx := servertest.Install(t), t.Context()
	r := i.NewRack()
	r.Serve = withPage(t)
	nodes := r.AddCluster(i, "a", "b", "c")
	far := nodes[2].As("ann")
	_, err := far.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	for volume, keys := range map[string]string{"tank/web": "name: web", "main/bound": "name: bound", "tank/gold": "name: gold, template: true"} {
		require.NoError(t, far.Volumes().Create(ctx, volume, 1<<20))
		_, err = far.VMs().Define(ctx, v1.NewDefinition{Text: "{" + keys + ", memory: 8M, kernel: talk, autostart: false, disks: [{volume: " + volume + "}]}"})
		require.NoError(t, err)
	}
	nodes[2].Fail()

	p := logIn(t, nodes[0])
	open := func(vm, volume string) any {
		p.Eval(`location.hash = "#/vms/` + vm + `"`)
		p.See("Its node c does not answer")
		p.See("volume " + volume)
		return p.Eval(`document.querySelector("main").innerText`)
	}
	require.Contains(t, open("web", "tank/web"), "Start on another node")
	bound := open("bound", "main/bound")
	require.Contains(t, bound, "only its own node reaches")
	require.NotContains(t, bound, "Start on another node")
	template := open("gold", "tank/gold")
	require.Contains(t, template, "Move to another node")
	require.NotContains(t, template, "whether the VM runs")
}

func TestStopAnHAVMThatWaitsForRoom(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := office(t)[0], t.Context()
	ann := s.As("ann")
	require.NoError(t, ann.Do(ctx, http.MethodPost, "/v1/vms", "", v1.Definition{Name: "giant", Memory: 1 << 30, Kernel: "talk"}, nil))
	require.NoError(t, ann.VMs().Protect(ctx, "giant", client.Any, v1.Protect{}))
	_, err := ann.VMs().Act(ctx, "giant", client.Any, v1.ActionStart)
	require.ErrorContains(t, err, "finds no node")

	p := logIn(t, s)
	p.Eval(`location.hash = "#/vms/giant"`)
	p.See("finds no node")
	p.Click("Stop")
	p.See("no longer tries to start it")
	submit(p)
	giant, err := ann.VMs().Get(ctx, "giant")
	require.NoError(t, err)
	require.Equal(t, v1.StatusStopped, giant.Status.State)
}

func TestTheLogTabFollowsARename(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := servertest.New(t, withPage(t)), t.Context()
	ann := s.As("ann")
	s.Node.Log.Infof("VM other: an early line")
	task, err := ann.VMs().Rename(ctx, "other", client.Any, "renamed")
	require.NoError(t, err)
	require.NoError(t, ann.Wait(ctx, task.ID, nil))
	_, err = ann.VMs().Define(ctx, v1.NewDefinition{Text: "{name: other, memory: 8M, kernel: talk}"})
	require.NoError(t, err)
	s.Node.Log.Infof("VM other: a late line")

	p := logIn(t, s)
	for _, c := range []struct{ vm, own, foreign string }{{"renamed", "an early line", "a late line"}, {"other", "a late line", "an early line"}} {
		p.Eval(`location.hash = "#/vms/` + c.vm + `/log"`)
		p.See(c.own)
		require.NotContains(t, p.Eval(`document.querySelector(".log").textContent`), c.foreign)
	}
}

// deadLink is a connection to a node that may lose power. What waits for that node's data then waits on, and only a new
// request fails.
type deadLink struct {
	net.Conn
	dead *atomic.Value // the address of the node without power
	ends context.Context
	end  context.CancelFunc
}

// Close ends a Read that waits, as that of a socket does.
func (c deadLink) Close() error {
	c.end()
	return c.Conn.Close()
}

func (c deadLink) isDead() bool { return c.dead.Load() == c.RemoteAddr().String() }

func (c deadLink) Write(p []byte) (int, error) {
	if c.isDead() {
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Write(p)
}

func (c deadLink) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.isDead() {
		<-c.ends.Done()
	}
	return n, err
}

func TestThePageNoticesThatItsNodeHasLostPower(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var dead atomic.Value
	i := servertest.Install(t)
	r := i.NewRack()
	r.Serve = func(c *server.Config) {
		withPage(t)(c)
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err == nil {
				link := deadLink{Conn: conn, dead: &dead}
				link.ends, link.end = context.WithCancel(t.Context())
				conn = link
			}
			return conn, err
		}
	}
	nodes := r.AddCluster(i, "a", "b", "c")
	p := logIn(t, nodes[0])
	p.Eval(`location.hash = "#/cluster?node=c"`)
	p.Reload()
	p.See("3 of 3")

	p.Patience = time.Minute // the stream itself ends only after two
	dead.Store(nodes[2].Address)
	nodes[2].Fail()
	p.See("No connection to the node")
	p.See("2 of 3")
}
