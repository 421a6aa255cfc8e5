package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
)

func TestReport(t *testing.T) {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.Report = func() string { return "Ringo report 1\n" } }
	s := &site{i.Add("web"), t}
	require.Equal(t, http.StatusUnauthorized, s.statusOf(s.browser(), http.MethodGet, "/v1/node/report", ""))

	b, status := s.login("vic", i.Passwords["vic"])
	require.Less(t, status, http.StatusBadRequest)
	status, text, head := s.ask(b, http.MethodGet, "/v1/node/report", "")
	require.Equal(t, http.StatusOK, status)
	require.Equal(t, "text/plain; charset=utf-8", head.Get("Content-Type"))
	require.True(t, strings.HasPrefix(text, "Ringo report 1\n"), text)

	s.Node.Log.Errorf("VM payroll has crashed")
	var plain, with strings.Builder
	require.NoError(t, s.As("vic").Report(t.Context(), false, &plain))
	require.NotContains(t, plain.String(), "payroll")
	require.NoError(t, s.As("vic").Report(t.Context(), true, &with))
	require.Contains(t, with.String(), "payroll")
}
