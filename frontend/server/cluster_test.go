package server_test

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

// clustered adds a node that can be in a cluster.
func clustered(t *testing.T, i *servertest.Installation, name string, change ...func(*server.Config)) *site {
	return &site{i.AddMember(name, change...), t}
}

func (s *site) do(method, path string, in, out any) error {
	return s.As("ann").Do(s.t.Context(), method, path, client.Any, in, out)
}

// vm is a VM as a node sees it in its cluster.
func (s *site) vm(name string) v1.ClusterVM {
	c := s.Cluster(s.t)
	i := slices.IndexFunc(c.VMs, func(v v1.ClusterVM) bool { return v.Name == name && v.Protected })
	if i < 0 {
		return v1.ClusterVM{}
	}
	return c.VMs[i]
}

// runHAVM defines an HA VM, and waits until it runs.
func (s *site) runHAVM(name string, memory uint64, p v1.Protect) {
	s.t.Helper()
	require.NoError(s.t, s.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: memory, Kernel: "talk"}, nil))
	require.NoError(s.t, s.do(http.MethodPost, "/v1/vms/"+name+"/protect", p, nil))
	s.act(name, "start")
	eventually(s.t, name+" runs", func() bool { return s.vm(name).State == v1.StateRunning })
}

// runTask starts a task by a POST, and waits until it has succeeded.
func (s *site) runTask(path string, in any) {
	s.t.Helper()
	var task v1.Task
	require.NoError(s.t, s.do(http.MethodPost, path, in, &task))
	require.NoError(s.t, s.As("ann").Wait(s.t.Context(), task.ID, nil))
}

func TestCluster(t *testing.T) { onFakeClock(t, testCluster) }

func testCluster(t *testing.T) {
	i := install(t)
	all := []*site{clustered(t, i, "a"), clustered(t, i, "b"), clustered(t, i, "c")}
	a, b, c := all[0], all[1], all[2]
	refused(t, http.StatusNotFound, a.do(http.MethodGet, "/v1/cluster", nil, nil))
	refused(t, http.StatusBadGateway, b.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.Address}, nil))
	require.NoError(t, a.do(http.MethodPost, "/v1/cluster", v1.NewCluster{Name: "office"}, nil))
	refused(t, http.StatusForbidden, a.As("oli").Do(t.Context(), http.MethodPost, "/v1/cluster/leave", "", v1.LeaveCluster{}, nil))
	require.NoError(t, b.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.Address}, nil))
	require.NoError(t, c.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: b.Address}, nil))
	e := refused(t, http.StatusConflict, c.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: b.Address}, nil))
	require.Contains(t, e.Do, "leave it first")

	for _, s := range all {
		eventually(t, "all see each other", func() bool {
			x := s.Cluster(t)
			require.Equal(t, s.Name, x.Self)
			return len(x.Members) == 3 && !slices.ContainsFunc(x.Members, func(m v1.Member) bool { return m.Problem != "" || !m.Votes }) && len(x.VMs) == 6
		})
	}

	// Any node answers for any other one.
	for _, s := range all {
		n := fetch[v1.Node](t, a.As("ann"), "/v1/nodes/"+s.Name+"/node")
		require.Equal(t, s.Name, n.Name)
	}
	refused(t, http.StatusNotFound, a.do(http.MethodGet, "/v1/nodes/d/node", nil, nil))
	refused(t, http.StatusForbidden, a.As("vic").Do(t.Context(), http.MethodPost, "/v1/nodes/b/vms/other/start", client.Any, nil, nil))

	// No node is large enough, which is said at once.
	giant := v1.Definition{Name: "giant", Memory: 1 << 30, Kernel: "talk"}
	require.NoError(t, a.do(http.MethodPost, "/v1/vms", giant, nil))
	require.NoError(t, a.do(http.MethodPost, "/v1/vms/giant/protect", v1.Protect{}, nil))
	e = refused(t, http.StatusConflict, a.do(http.MethodPost, "/v1/vms/giant/start", nil, nil))
	require.Contains(t, e.Found, "the VM giant finds no node: it needs 1024 MiB of memory, and the most that a node has left is ")
	require.Contains(t, b.vm("giant").Reason, "it needs 1024 MiB of memory")
	a.act("giant", "stop")
	require.NoError(t, a.do(http.MethodDelete, "/v1/vms/giant", nil, nil))

	// The cluster gets a VM, which everybody can use wherever it is.
	refused(t, http.StatusConflict, a.do(http.MethodPost, "/v1/vms/demo/protect", v1.Protect{}, nil))
	require.NoError(t, a.do(http.MethodPost, "/v1/vms/other/protect", v1.Protect{Priority: 5}, nil))
	require.Equal(t, v1.StateStopped, a.vm("other").State)
	for _, s := range []*site{b, c} {
		require.NoError(t, s.Node.Editor.Delete("other", "*"))
	}
	b.act("other", "start")
	eventually(t, "it runs", func() bool { return c.vm("other").State == v1.StateRunning })
	owner := all[slices.IndexFunc(all, func(s *site) bool { return s.Name == c.vm("other").Node })]
	away := all[slices.IndexFunc(all, func(s *site) bool { return s != owner })]
	screen := openConsole(t, away.As("ann"), "other")
	screen.shows("ready")
	screen.types("hello")
	screen.shows("hello")
	require.NoError(t, screen.socket.CloseNow())
	refused(t, http.StatusConflict, away.do(http.MethodDelete, "/v1/vms/other", nil, nil))

	// It moves, asked for by any node.
	to := all[slices.IndexFunc(all, func(s *site) bool { return s != owner && s != away })]
	for _, check := range []bool{true, false} {
		away.runTask("/v1/vms/other/move", v1.Move{To: to.Name, Check: check})
	}
	eventually(t, "it is there", func() bool { return c.vm("other").Node == to.Name })
	screen = openConsole(t, away.As("ann"), "other")
	screen.types("still here")
	screen.shows("still here")
	require.NotContains(t, screen.text, "ready", "it has not started anew")
	require.NoError(t, screen.socket.CloseNow())
	owner = to
	away = all[slices.IndexFunc(all, func(s *site) bool { return s != owner })]

	// Maintenance: its VMs go, and none come.
	for _, check := range []bool{true, false} {
		owner.runTask("/v1/cluster/drain", v1.Drain{Check: check})
	}
	eventually(t, "it has gone", func() bool {
		v := c.vm("other")
		return v.Node != owner.Name && v.State == v1.StateRunning
	})
	require.NoError(t, owner.do(http.MethodPost, "/v1/cluster/resume", nil, nil))
	owner = all[slices.IndexFunc(all, func(s *site) bool { return s.Name == c.vm("other").Node })]
	away = all[slices.IndexFunc(all, func(s *site) bool { return s != owner })]

	// Its node is lost.
	require.NoError(t, owner.Node.Close())
	owner.Close()
	eventually(t, "it runs again", func() bool {
		v := away.vm("other")
		return v.State == v1.StateRunning && v.Node != owner.Name
	})
	x := away.Cluster(t)
	require.NotEmpty(t, x.Members[slices.IndexFunc(x.Members, func(m v1.Member) bool { return m.Name == owner.Name })].Problem)

	away.act("other", "stop")
	require.NoError(t, away.do(http.MethodDelete, "/v1/cluster/members/"+owner.Name, nil, nil))
	require.NoError(t, away.do(http.MethodPost, "/v1/vms/other/unprotect", nil, nil))
	require.False(t, away.FindVM("other").IsHA())
	text, err := json.Marshal(away.vm("other"))
	require.NoError(t, err)
	require.Contains(t, string(text), `"protected":false`)
}

// TestEventsOfAnotherNode: streams come through too, and end with who reads them.
func TestEventsOfAnotherNode(t *testing.T) { onFakeClock(t, testEventsOfAnotherNode) }

func testEventsOfAnotherNode(t *testing.T) {
	a, b := twoMembers(t, install(t))
	c := a.As("ann", func(k *client.Config) { k.Via = "b" })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	b.Node.Log.Infof("said by b")
	require.ErrorIs(t, c.Events(ctx, 100, func(e client.Event) error {
		var l v1.LogEntry
		if e.Name == v1.EventLog && json.Unmarshal(e.Data, &l) == nil && l.Text == "said by b" {
			return errEnough
		}
		return nil
	}), errEnough)
	require.NoError(t, c.Do(ctx, http.MethodPost, "/v1/vms/other/start", client.Any, nil, nil))
	socket, err := c.Console(ctx, "other", 1, false)
	require.NoError(t, err)
	require.NoError(t, socket.CloseNow())
}
