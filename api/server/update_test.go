package server_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/server"
	"ringo/api/v1"
	"ringo/control"
	"ringo/node/log"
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
		require.NoError(t, a.As("ann").Cluster().Create(t.Context(), "office"))
		require.NoError(t, b.As("ann").Cluster().Join(t.Context(), a.Address))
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
	control.Peer // nil: an update needs no more
	name         string
	cluster      *rebootingCluster
}

type rebootingCluster struct {
	control.Peers // nil likewise
	mu            sync.Mutex
	history       []string
}

func (c *rebootingCluster) API(_ control.User, name string) control.Peer {
	return rebooting{name: name, cluster: c}
}

func (c *rebootingCluster) note(what string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, what)
	return nil
}

func (r rebooting) Install(context.Context, []byte) error { return r.cluster.note("install " + r.name) }
func (r rebooting) Restart(context.Context, string) error { return r.cluster.note("restart " + r.name) }
func (r rebooting) VMs(context.Context) ([]v1.VM, error)  { return nil, nil }

func (r rebooting) Status(context.Context) (v1.Node, error) {
	r.cluster.mu.Lock()
	defer r.cluster.mu.Unlock()
	restarted := fmt.Sprint(slices.Contains(r.cluster.history, "restart "+r.name))
	return v1.Node{Version: restarted, Slot: restarted}, nil
}

func (r rebooting) Cluster(context.Context) (v1.Cluster, error) {
	return v1.Cluster{Members: []v1.Member{{Votes: true}, {Votes: true}, {Votes: true}}}, r.cluster.note("rejoin " + r.name)
}

func TestCoordinatorIsUpdatedLast(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		peers, i := &rebootingCluster{}, install(t)
		restarted := make(chan struct{})
		i.WithBootDisk(t, func() { close(restarted) })
		var config *server.Config
		b := threeMembers(t, i, func(c *server.Config) {
			if c.Keys.Name == "b" {
				config = c
			}
		})["b"]
		c := control.New(control.Config{Local: b.Control, Keys: config.Keys, Member: config.Cluster, Peers: peers})
		_, err := c.Updater.Start(t.Context(), control.User{Name: "ann"}, mediumtest.Image(7, 4096))
		require.NoError(t, err)
		<-restarted
		require.Equal(t, []string{"install a", "restart a", "rejoin a", "install c", "restart c", "rejoin c"}, peers.history)
		require.True(t, b.logHas(installed))
	})
}
