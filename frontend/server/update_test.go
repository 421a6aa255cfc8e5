package server_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/control/cluster/peers"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/frontend/server"
	"ringo/node/log"
	"ringo/node/migration"
	"ringo/storage/medium/mediumtest"
)

// updateRig is the cluster of a, b and c, whose nodes have boot disks and never come back from a restart.
type updateRig struct {
	nodes    map[string]*site
	restarts atomic.Int32
}

func newUpdateRig(t *testing.T) *updateRig {
	r, i := &updateRig{}, install(t)
	i.WithBootDisk(t, func() { r.restarts.Add(1) })
	r.nodes = threeMembers(t, i)
	return r
}

func (s *site) startUpdate(user string, image []byte) (v1.Task, error) {
	return s.As(user).Cluster().StartUpdate(s.t.Context(), bytes.NewReader(image), int64(len(image)))
}

func (s *site) logHas(text string) bool {
	return slices.ContainsFunc(s.Node.Log.Since(0), func(e log.Entry) bool { return strings.Contains(e.Text, text) })
}

const installed = "another image of Ringo is on"

// TestRollingUpdateWaitsForANode: the next one gets nothing, and no second update starts, until the
// client gives up.
func TestRollingUpdateWaitsForANode(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newUpdateRig(t)
		a, b, c := r.nodes["a"], r.nodes["b"], r.nodes["c"]
		image := mediumtest.Image(7, 9000)
		_, err := a.startUpdate("oli", image)
		refused(t, http.StatusForbidden, err)
		_, err = a.startUpdate("ann", make([]byte, 9000))
		refused(t, http.StatusUnprocessableEntity, err)

		// The limit of JSON bodies does not apply: this gets as far as the first node's slot.
		err = a.As("ann").UpdateCluster(t.Context(), mediumtest.Image(7, 300<<10), t.Logf)
		require.Contains(t, refused(t, http.StatusUnprocessableEntity, err).Found, "node b: ")

		ctx, cancel := context.WithCancel(t.Context())
		steps, done := make(chan string, 9), make(chan error, 1)
		go func() {
			defer close(steps)
			done <- a.As("ann").UpdateCluster(ctx, image, func(format string, args ...any) { steps <- fmt.Sprintf(format, args...) })
		}()
		require.Equal(t, "b: is drained and restarts", <-steps)
		eventually(t, "b restarts", func() bool { return r.restarts.Load() == 1 })
		update := c.Cluster(t).Update
		require.NotNil(t, update)
		require.Equal(t, "a", update.Node)
		for _, s := range []*site{a, c} {
			_, err = s.startUpdate("ann", image)
			require.Contains(t, refused(t, http.StatusConflict, err).Found, "node a runs a rolling update")
		}
		require.ErrorContains(t, a.As("ann").On("c").UpdateCluster(t.Context(), image, t.Logf), "node a runs a rolling update")

		cancel()
		require.ErrorIs(t, <-done, context.Canceled)
		require.ErrorContains(t, a.As("ann").Wait(t.Context(), update.Task, nil), "canceled")
		require.Nil(t, a.Cluster(t).Update)
		require.Equal(t, []bool{false, true, false}, []bool{a.logHas(installed), b.logHas(installed), c.logHas(installed)})
		require.EqualValues(t, 1, r.restarts.Load())
	})
}

func TestRollingUpdateEndsWithItsCoordinator(t *testing.T) {
	t.Parallel()
	for name, down := range map[string]func(*site) error{
		"restart": func(s *site) error { return s.do(http.MethodPost, "/v1/node/restart", nil, nil) },
		"close":   func(s *site) error { return s.Node.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				a := newUpdateRig(t).nodes["a"]
				started, err := a.startUpdate("ann", mediumtest.Image(7, 9000))
				require.NoError(t, err)
				require.NoError(t, down(a))
				time.Sleep(100 * time.Millisecond) // before the restart closes the node
				now, err := a.As("ann").Tasks().Get(t.Context(), started.ID)
				require.NoError(t, err)
				require.Equal(t, v1.TaskCanceled, now.State)
			})
		})
	}
}

func TestRollingUpdateNamesTheNodeThatRefuses(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		b := clustered(t, i, "b")
		i.WithBootDisk(t, func() { t.Error("a has restarted") })
		a := clustered(t, i, "a")
		a.FormCluster(b.Site)
		image := mediumtest.Image(7, 4096)
		_, err := b.startUpdate("ann", image)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "not started from a disk with two images")

		err = a.As("ann").UpdateCluster(t.Context(), image, t.Logf)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "node b: this node was not started from a disk")
		require.False(t, a.logHas(installed))
	})
}

// rebooting plays peers that come back from a restart with the other slot.
type rebooting struct {
	name    string
	cluster *rebootingCluster
}

type rebootingCluster struct {
	peers.Transport // nil likewise
	mu              sync.Mutex
	history         []string
	rival           bool             // c starts an update of its own right after its first answer
	busy            bool             // c refuses to report its status after its first answer
	asked           bool             // c has given that answer
	migrating       func(users.User) // is called when a migration begins, which never ends
}

func (c *rebootingCluster) MigrationDialer(u users.User, _ string) migration.Dialer {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		c.migrating(u)
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

func (c *rebootingCluster) Exchange(context.Context, string, keys.Exchange) (keys.Exchange, error) {
	return keys.Exchange{}, nil
}

func (c *rebootingCluster) API(_ users.User, name string) peers.API {
	return peers.API{Client: client.Over(rebooting{name: name, cluster: c}, name)}
}

func (c *rebootingCluster) note(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, what)
}

// RoundTrip answers the requests that an update makes.
func (r rebooting) RoundTrip(request *http.Request) (*http.Response, error) {
	var answer any
	switch request.URL.Path {
	case "/v1/node/update":
		r.cluster.note("install " + r.name)
	case "/v1/node/restart":
		r.cluster.note("restart " + r.name)
	case "/v1/node":
		if r.isBusy() {
			w := httptest.NewRecorder()
			w.WriteHeader(http.StatusServiceUnavailable)
			err := json.NewEncoder(w).Encode(v1.Error{Status: w.Code, Found: "it is busy"})
			return w.Result(), err
		}
		answer = r.status()
	case "/v1/cluster":
		r.cluster.note("rejoin " + r.name)
		answer = v1.Cluster{Members: []v1.Member{{Votes: true}, {Votes: true}, {Votes: true}}}
	case "/v1/vm-changes":
		answer = v1.VMChanges{}
	default:
		return nil, fmt.Errorf("an update does not need %s", request.URL.Path)
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

func (r rebooting) isBusy() bool {
	if r.name != "c" || !r.cluster.busy {
		return false
	}
	r.cluster.mu.Lock()
	defer r.cluster.mu.Unlock()
	asked := r.cluster.asked
	r.cluster.asked = true
	return asked
}

func (r rebooting) status() v1.Node {
	r.cluster.mu.Lock()
	defer r.cluster.mu.Unlock()
	restarted := fmt.Sprint(slices.Contains(r.cluster.history, "restart "+r.name))
	n := v1.Node{Version: restarted, Slot: restarted}
	if r.name == "c" && r.cluster.rival {
		if r.cluster.asked {
			n.Update = &v1.RollingUpdate{Node: "c", Task: "t"}
		}
		r.cluster.asked = true
	}
	return n
}

// coordinator returns the node b of three, and a control layer of it that sees the others through peers.
func coordinator(t *testing.T, peers *rebootingCluster, restart func()) (*site, *control.Control) {
	i := install(t)
	i.WithBootDisk(t, restart)
	var config *server.Config
	b := threeMembers(t, i, func(c *server.Config) {
		if c.Keys.Name == "b" {
			config = c
		}
	})["b"]
	return b, control.New(control.Config{Local: b.Control, Keys: config.Keys, Users: users.Open(config.Keys, b.Node.Config.Store(), b.Control.Events, b.Control.Log), Member: config.Cluster, Peers: peers})
}

// endOfTask waits for a task of a coordinator. The node's server does not list these, since it has its own control layer.
func endOfTask(t *testing.T, started *task.Task) v1.Task {
	t.Helper()
	for deadline := time.Now().Add(time.Hour); started.Status().State == v1.TaskRunning; time.Sleep(time.Second) {
		require.True(t, time.Now().Before(deadline), "the task does not end")
	}
	return started.Status()
}

func TestCoordinatorIsUpdatedLast(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		peers, restarted := &rebootingCluster{}, make(chan struct{})
		b, c := coordinator(t, peers, func() { close(restarted) })
		_, err := c.Updater.Start(t.Context(), users.User{Name: "ann"}, mediumtest.Image(7, 4096), "")
		require.NoError(t, err)
		<-restarted
		require.Equal(t, []string{"install a", "restart a", "rejoin a", "install c", "restart c", "rejoin c"}, peers.history)
		require.True(t, b.logHas(installed))
	})
}

// TestSimultaneousRollingUpdates: two coordinators would restart two nodes at once.
func TestSimultaneousRollingUpdates(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		peers := &rebootingCluster{rival: true}
		_, c := coordinator(t, peers, func() {})
		started, err := c.Updater.Start(t.Context(), users.User{Name: "ann"}, mediumtest.Image(7, 4096), "")
		require.NoError(t, err)
		require.ErrorContains(t, endOfTask(t, started).Error, "node c runs a rolling update")
		require.Empty(t, peers.history)
	})
}

func TestRollingUpdateNamesTheNodeThatRefusesItsStatus(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		_, c := coordinator(t, &rebootingCluster{busy: true}, func() {})
		started, err := c.Updater.Start(t.Context(), users.User{Name: "ann"}, mediumtest.Image(7, 4096), "")
		require.NoError(t, err)
		require.ErrorContains(t, endOfTask(t, started).Error, "node c: it is busy")
	})
}

func TestRollingUpdateEndsWithItsCredentials(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		peers := &rebootingCluster{}
		_, c := coordinator(t, peers, func() {})
		started, err := c.Updater.Start(t.Context(), users.User{Name: "ann", Expires: time.Now().Add(30 * time.Second)}, mediumtest.Image(7, 4096), "")
		require.NoError(t, err)
		require.ErrorContains(t, endOfTask(t, started).Error, "has expired")
		require.Equal(t, []string{"install a", "restart a"}, peers.history)
	})
}

// TestCanceledRestartLeavesVMsRunning: the task is canceled while the node is drained.
func TestCanceledRestartLeavesVMsRunning(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		draining := make(chan struct{})
		b, c := coordinator(t, &rebootingCluster{migrating: func(users.User) { close(draining) }}, func() { t.Error("b has restarted") })
		startHAVMOnEachNode(t, b)
		answered, answer := context.WithCancel(t.Context())
		answer()
		restart, err := c.Maintenance.StartRestart(answered, users.User{Name: "ann"}, false, nil)
		require.NoError(t, err)
		<-draining
		restart.Cancel()
		require.Equal(t, v1.TaskCanceled, endOfTask(t, restart).State)
		require.False(t, b.logHas("is asked to shut down"))
	})
}

// TestDrainOutlastsItsCredentials: if the other nodes refused its migrations, the restart would shut the
// HA VMs down.
func TestDrainOutlastsItsCredentials(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		migrates := make(chan users.User, 1)
		b, c := coordinator(t, &rebootingCluster{migrating: func(u users.User) { migrates <- u }}, func() {})
		startHAVMOnEachNode(t, b)
		started, err := c.Updater.Start(t.Context(), users.User{Name: "ann", Expires: time.Now().Add(150 * time.Second)}, mediumtest.Image(7, 4096), "")
		require.NoError(t, err)
		require.Equal(t, users.User{Name: "ann"}, <-migrates)
		started.Cancel()
		require.Equal(t, v1.TaskCanceled, endOfTask(t, started).State)
	})
}

func startHAVMOnEachNode(t *testing.T, b *site) {
	for _, name := range []string{"ha1", "ha2", "ha3"} {
		b.runHAVM(name, 8*mib, v1.Protect{Apart: "all"})
	}
}
