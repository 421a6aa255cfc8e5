package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server"
	"ringo/testkit/memnet"
)

// TestBalance fills one node of two, and has the cluster even that out.
func TestBalance(t *testing.T) { onFakeClock(t, testBalance) }

func testBalance(t *testing.T) {
	i := install(t)
	i.CPUs = 64 // memory decides, however busy the test's own machine is
	a, b := clustered(t, i, "a"), clustered(t, i, "b")
	a.FormCluster()
	proposal := func(s *site) v1.Balance {
		return fetch[v1.Balance](t, s.As("ann"), "/v1/cluster/balance")
	}
	require.Contains(t, proposal(a).Why, "fewer than two nodes")
	refused(t, http.StatusConflict, a.do(http.MethodPost, "/v1/cluster/balance", nil, nil))
	for i := range 3 {
		name := fmt.Sprint("vm", i)
		require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 16 * mib, Kernel: "talk"}, nil))
		require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{}, nil))
		a.act(name, "start")
	}
	on := func(node string) (names []string) {
		c := b.Cluster(t)
		for _, v := range c.VMs {
			if v.Protected && v.Node == node && v.State == v1.StateRunning {
				names = append(names, v.Name)
			}
		}
		return names
	}
	require.NoError(t, b.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.Address}, nil))
	eventually(t, "all run on the first node", func() bool { return len(on("a")) == 3 })

	p := proposal(b)
	require.Equal(t, []v1.BalanceMove{{VM: "vm0", From: "a", To: "b"}}, p.Moves)
	require.Equal(t, []string{"a", "b"}, []string{p.Nodes[0].Name, p.Nodes[1].Name})
	require.EqualValues(t, []uint64{48 * mib, 32 * mib, 0, 16 * mib}, []uint64{p.Nodes[0].MemoryBefore, p.Nodes[0].MemoryAfter, p.Nodes[1].MemoryBefore, p.Nodes[1].MemoryAfter})
	refused(t, http.StatusPreconditionFailed, b.As("ann").Do(t.Context(), http.MethodPost, "/v1/cluster/balance", "another", nil, nil))
	refused(t, http.StatusForbidden, b.As("oli").Do(t.Context(), http.MethodPost, "/v1/cluster/balance", p.Version, nil, nil))

	// Something is in the way of the first choice.
	b.DefineNamesake("vm0")
	refused(t, http.StatusPreconditionFailed, b.As("ann").Do(t.Context(), http.MethodPost, "/v1/cluster/balance", p.Version, nil, nil))
	p = proposal(b)
	require.Equal(t, []v1.BalanceMove{{VM: "vm1", From: "a", To: "b"}}, p.Moves)
	var task v1.Task
	require.NoError(t, b.As("ann").Do(t.Context(), http.MethodPost, "/v1/cluster/balance", p.Version, nil, &task))
	require.NoError(t, b.As("ann").Wait(t.Context(), task.ID, nil))
	eventually(t, "it is there", func() bool { return slices.Equal(on("b"), []string{"vm1"}) && len(on("a")) == 2 })
	p = proposal(a)
	require.Empty(t, p.Moves)
	require.Contains(t, p.Why, "a has the highest load, 50%")
}

// wires are connections that a node makes, all of which can be cut.
type wires struct {
	network *memnet.Network
	mu      sync.Mutex
	all     []net.Conn
	refuse  int // so many of the next ones
}

func (w *wires) dial(ctx context.Context, network, address string) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refuse > 0 {
		w.refuse--
		return nil, errors.New("the network is down")
	}
	c, err := w.network.Dial(ctx, network, address)
	if err == nil {
		w.all = append(w.all, c)
	}
	return c, err
}

func (w *wires) cut(refuse int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.all {
		_ = c.Close()
	}
	w.all, w.refuse = nil, refuse
}

func (w *wires) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.all)
}

// TestCancelBalance cancels it while another node is about to send a VM. That one was not heard
// for a moment.
func TestCancelBalance(t *testing.T) { onFakeClock(t, testCancelBalance) }

func testCancelBalance(t *testing.T) {
	i := install(t)
	w := wires{network: i.Network}
	a := clustered(t, i, "a", func(c *server.Config) { c.DialNode = w.dial })
	var free atomic.Int32 // connections that the other node can still make
	free.Store(1 << 20)
	b := clustered(t, i, "b", func(c *server.Config) {
		c.DialNode = func(ctx context.Context, network, address string) (net.Conn, error) {
			if free.Add(-1) < 0 {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return i.Network.Dial(ctx, network, address)
		}
	})
	b.FormCluster()
	for _, name := range []string{"x", "y"} {
		b.runHAVM(name, 24*mib, v1.Protect{})
	}
	require.NoError(t, a.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: b.Address}, nil))
	time.Sleep(3 * time.Second) // the exchange of users and tables has its connections
	free.Store(1)               // to look what is in the way
	var task v1.Task
	require.NoError(t, a.do(http.MethodPost, "/v1/cluster/balance", nil, &task))
	moves := func() (all []v1.Task) {
		list := fetch[[]v1.Task](t, b.As("ann"), "/v1/tasks")
		return slices.DeleteFunc(list, func(t v1.Task) bool { return t.What != "migrate x to a" })
	}
	eventually(t, "the other node is asked", func() bool { return len(moves()) == 1 })
	eventually(t, "all nodes show it", func() bool {
		return slices.Equal(a.Cluster(t).Moves, []v1.Moving{{VM: "x", From: "b", To: "a", Task: moves()[0].ID}})
	})
	w.cut(2)
	eventually(t, "it is asked again", func() bool { return w.count() > 0 })
	require.NoError(t, a.do(http.MethodGet, "/v1/tasks/"+task.ID, nil, &task))
	require.Equal(t, v1.TaskRunning, task.State)
	require.NoError(t, a.do(http.MethodDelete, "/v1/tasks/"+task.ID, nil, nil))
	require.ErrorContains(t, a.As("ann").Wait(t.Context(), task.ID, nil), "canceled")
	eventually(t, "the other node has heard of it", func() bool { return moves()[0].State == v1.TaskCanceled })
	require.Equal(t, "b", b.vm("x").Node)
	eventually(t, "it is on its way no more", func() bool { return len(a.Cluster(t).Moves) == 0 })
}
