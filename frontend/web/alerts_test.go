package web_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestAlerts adds a receiver that fails, tests it, and silences the alert that it becomes.
func TestAlerts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	var works atomic.Bool
	monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !works.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer monitor.Close()
	s := servertest.Install(t).AddMember("node1", withPage(t))
	p := logIn(t, s)
	p.Click("Alerts")
	p.See("There is no receiver")
	p.Click("New receiver")
	p.Fill("Name", "alive")
	p.Choose("Type", "Heartbeat")
	p.Fill("URL", "ftp://example.org")
	refused(p, "URL: ")
	p.Fill("URL", monitor.URL)
	submit(p)
	p.Click("Edit alive")
	p.Fill("Interval", "10s")
	submit(p)
	defined, err := s.As("ann").Alerts().Receiver(t.Context(), "alive")
	require.NoError(t, err)
	require.Equal(t, v1.Receiver{Heartbeat: monitor.URL, Every: "10s"}, defined)
	p.Click("Test alive")
	p.See("Node node1 cannot deliver to alive: the server answers 502")

	p.See("the receiver alive of alerts fails")
	p.Click("Acknowledge receiver of receiver alive")
	p.Fill("Comment", "asked the provider")
	submit(p)
	p.See("Acknowledged by ann")
	p.See("asked the provider")
	p.Click("Unacknowledge receiver of receiver alive")
	p.Click("Silence receiver of receiver alive")
	p.Fill("Comment", "<b>known</b>")
	submit(p)
	p.See("<b>known</b>")
	p.See("silenced")
	p.Picture("alerts")
	p.Click("End the silence of receiver alive")
	p.See("There are no silences.")

	works.Store(true)
	p.Click("Test alive")
	p.See("The test was delivered to alive.")
	p.Click("Delete alive")
	submit(p)
	p.See("There is no receiver")
}
