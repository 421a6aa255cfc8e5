package nodesim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

// webhook is a receiver of alerts on a machine of its own.
type webhook struct {
	w      *world
	server *http.Server

	mu      sync.Mutex
	events  []v1.AlertEvent
	refuses bool
}

// addWebhook starts a receiver, and makes it the cluster's. The caller closes its server.
func (w *world) addWebhook() *webhook {
	const address = "10.0.0.200"
	h := &webhook{w: w}
	h.server = &http.Server{Handler: h}
	listener := w.net.PowerOn(address, latency).Listen(80)
	w.cleanup.Go(func() { _ = h.server.Serve(listener) })
	w.must(w.machines[0], http.MethodPut, "/v1/alerts/receivers/hook", v1.Receiver{Webhook: "http://" + address})
	return h
}

func (h *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var m v1.AlertMessage
	if h.refuses || json.NewDecoder(r.Body).Decode(&m) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, e := range m.Events {
		h.w.logf("the webhook gets from %s: %s %s %s: %s", m.Source, e.Event, e.Kind, e.Object, e.Text)
	}
	h.events = append(h.events, m.Events...)
}

func (h *webhook) refuse(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuses = on
}

// got lists the events of a kind as "raised node a".
func (h *webhook) got(kind string) (all []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		if e.Kind == kind && e.Event != v1.AlertEscalated {
			all = append(all, fmt.Sprint(e.Event, " ", e.Object))
		}
	}
	return all
}

// await waits until the events of a kind are these.
func (h *webhook) await(kind string, want ...string) {
	for end := time.Now().Add(10 * time.Minute); len(h.got(kind)) < len(want) && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	require.Equal(h.w.t, want, h.got(kind))
}

// awaitAllCleared checks that each alert was raised once and cleared once.
func (h *webhook) awaitAllCleared() {
	histories := func() map[string][]string {
		h.mu.Lock()
		defer h.mu.Unlock()
		all := map[string][]string{}
		for _, e := range h.events {
			if e.Event == v1.AlertRaised || e.Event == v1.AlertCleared {
				key := fmt.Sprint(e.Kind, " ", e.Object, " on ", e.Node)
				all[key] = append(all[key], e.Event)
			}
		}
		return all
	}
	for key := range histories() {
		for end := time.Now().Add(10 * time.Minute); !slices.Contains(histories()[key], v1.AlertCleared) && time.Now().Before(end); {
			time.Sleep(time.Second)
		}
	}
	for key, events := range histories() {
		require.Equal(h.w.t, []string{v1.AlertRaised, v1.AlertCleared}, events, key)
	}
}

// TestAlertsOfALostLeader: the node that sends alerts is lost with a VM and a leg of its mirror, while the
// receiver is down at first.
func TestAlertsOfALostLeader(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		g, h := w.protectedGuest(a, mirroredVM, 3), w.addWebhook()
		defer h.server.Close()
		time.Sleep(time.Minute)
		require.Empty(t, h.events)

		h.refuse(true)
		a.cutPower()
		w.mustWrite(failoverTime, g)
		time.Sleep(time.Minute)
		h.refuse(false)
		h.await("node-lost", "raised node a")
		require.Len(t, h.got("mirror-degraded"), 1)

		a.start()
		h.awaitAllCleared()
		require.Equal(t, []string{"occurred node a"}, h.got("vm-failover"))
	})
}

// TestAlertsOutliveTheCluster: a lost path stays one alert while all nodes lose their power.
func TestAlertsOutliveTheCluster(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		b := w.machines[1]
		g, h := w.protectedGuest(b, mirroredVM, 2), w.addWebhook()
		defer h.server.Close()
		repair := w.pathLoss([]*machine{b}, 0)
		time.Sleep(2 * time.Minute)
		raised := h.got("path-lost")
		require.NotEmpty(t, raised)

		for _, m := range w.machines {
			m.cutPower()
		}
		for _, m := range w.machines {
			m.start()
		}
		w.mustWrite(recoveryTime, g)
		time.Sleep(5 * time.Minute)
		require.Equal(t, raised, h.got("path-lost"))
		repair()
		h.awaitAllCleared()
	})
}
