package server_test

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// dashboard is as much of docs/reference/grafana.json as names metrics.
type dashboard struct {
	Templating struct {
		List []struct{ Definition string }
	}
	Panels []struct {
		Targets []struct{ Expr string }
	}
}

var (
	selector = regexp.MustCompile(`(ringo_\w+)(?:\{([^}]*)\})?`)
	matcher  = regexp.MustCompile(`(\w+)(=~?)"([^"]*)"`)
)

// TestDashboard: Grafana's dashboard asks for what the node gives, by labels that are
// there, and leaves nothing out.
func TestDashboard(t *testing.T) { onFakeClock(t, testDashboard) }

func testDashboard(t *testing.T) {
	i := install(t)
	s := &site{i.NewRack().AddCluster(i, "a", "b")[0], t}
	require.NoError(t, s.do(http.MethodPost, "/v1/pools", v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}}, nil))
	eventually(t, "its links are measured", func() bool {
		l := s.Cluster(t).Links
		return len(l) == 2 && l[0].RoundTrip > 0
	})
	require.NoError(t, s.do(http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "tank/x", Size: 1 << 20}, nil))
	require.NoError(t, s.do(http.MethodPost, "/v1/pools/tank/scrub", v1.ScrubRequest{}, nil))
	eventually(t, "the scrub ends", func() bool { return strings.Contains(s.metricsPage(), "ringo_pool_scrub_end_timestamp_seconds{") })
	require.NoError(t, s.FindVM("other").Start())
	_, err := s.As("ann").Alerts().SetReceiver(t.Context(), "chat", v1.Receiver{Webhook: "{{secret}}", Secret: "chat"})
	require.NoError(t, err)
	dynamic, _ := dynamicSite(t)
	page := s.metricsPage() + dynamic.metricsPage() + bondedSite(t).metricsPage() + queuedSite(t).metricsPage() + droppingSite(t).metricsPage()
	page += standbySite(t).metricsPage() + filteringSite(t).metricsPage() + wornSite(t).metricsPage()

	text, err := os.ReadFile("../../docs/reference/grafana.json")
	require.NoError(t, err)
	page += backedUpSite(t).metricsPage() + unprotectedSite(t).metricsPage()
	var d dashboard
	require.NoError(t, json.Unmarshal(text, &d))
	var asked []string
	for _, x := range d.Templating.List {
		asked = append(asked, x.Definition)
	}
	for _, p := range d.Panels {
		for _, x := range p.Targets {
			asked = append(asked, x.Expr)
		}
	}
	used := map[string]bool{}
	for _, q := range selector.FindAllStringSubmatch(strings.Join(asked, "\n"), -1) {
		used[q[1]] = true
		require.True(t, given(page, q[1], q[2]), "no value is there for %s", q[0])
	}
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (\w+)`).FindAllStringSubmatch(page, -1) {
		require.True(t, used[m[1]], "the dashboard does not show %s", m[1])
	}
}

// given reports whether a page of metrics has a value with such labels. It ignores the label
// instance, which Prometheus adds. A label that the user chooses may have any value.
func given(page, metric, labels string) bool {
	return slices.ContainsFunc(strings.Split(page, "\n"), func(line string) bool {
		name, rest, _ := strings.Cut(strings.ReplaceAll(line, " ", "{"), "{")
		if name != metric {
			return false
		}
		for _, m := range matcher.FindAllStringSubmatch(labels, -1) {
			want := m[1] + `="`
			if m[2] == "=" {
				want += m[3] + `"`
			}
			if m[1] != "instance" && !strings.Contains(rest, want) {
				return false
			}
		}
		return true
	})
}
