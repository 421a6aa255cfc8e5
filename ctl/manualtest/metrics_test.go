package manualtest

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"go/ast"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
)

var (
	metricHeader  = regexp.MustCompile(`(?m)^# HELP (\w+) (.*?)(?: Labels: (.*)\.)?\n# TYPE \w+ (\w+)$`)
	metricLiteral = regexp.MustCompile(`^"(ringo_\w+)"$`)
)

// metrics lists the metrics of a node by the headers of its /metrics, sorted by name.
func metrics(t *testing.T, _ []string) string {
	page := metricsPage(t)
	for _, name := range metricsInSource(t) {
		require.Contains(t, page, "# HELP "+name+" ", "a metric needs its header even while it has no samples")
	}
	headers := metricHeader.FindAllStringSubmatch(page, -1)
	slices.SortFunc(headers, func(a, b []string) int { return cmp.Compare(a[1], b[1]) })
	out := header("Metric", "Labels", "Type", "Unit", "Meaning")
	for _, h := range headers {
		name, help, labels := h[1], h[2], h[3]
		if labels != "" {
			labels = code(strings.ReplaceAll(labels, ", ", "`, `"))
		}
		out += row(code(name), labels, h[4], metricUnit(name, help), help)
	}
	return out
}

// metricUnit derives a metric's unit from Prometheus's naming convention.
func metricUnit(name, help string) string {
	name = strings.TrimSuffix(name, "_total")
	switch {
	case strings.HasSuffix(name, "_timestamp_seconds"):
		return "Unix time"
	case strings.HasSuffix(name, "_seconds"):
		return "seconds"
	case strings.HasSuffix(name, "_bytes"):
		return "bytes"
	case strings.HasSuffix(name, "_ratio"):
		return "0 to 1"
	case strings.HasPrefix(help, "1 "):
		return "0 or 1"
	}
	return "number"
}

// metricsInSource returns the names of metrics that occur in the server's code.
func metricsInSource(t *testing.T) (names []string) {
	_, files := source(t, "frontend/server/*.go")
	for _, file := range files {
		for n := range ast.Preorder(file) {
			if literal, ok := n.(*ast.BasicLit); ok {
				if m := metricLiteral.FindStringSubmatch(literal.Value); m != nil {
					names = append(names, m[1])
				}
			}
		}
	}
	require.NotEmpty(t, names, "the metrics have moved out of frontend/server")
	return names
}

// metricsPage reads /metrics from a new node, as Prometheus would.
func metricsPage(t *testing.T) string {
	s := servertest.New(t)
	node, err := s.Keys.Node(s.Name)
	require.NoError(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}, DisableKeepAlives: true}
	transport.TLSClientConfig.RootCAs.AddCert(node.Authority)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+s.Address+"/metrics", nil)
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+node.NewToken(&node.Users[0], v1.RoleMonitor, time.Now().Add(time.Hour)))
	answer, err := transport.RoundTrip(request)
	require.NoError(t, err)
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, answer.StatusCode, string(page))
	return string(page)
}
