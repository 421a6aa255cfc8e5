package web_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/storage/medium/mediumtest"
	"ringo/testkit/tier"
)

// TestRollingUpdate starts one, sees its step, and stops it. The second node never comes back.
func TestRollingUpdate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	i := servertest.Install(t)
	i.WithBootDisk(t, func() {})
	first, second := i.AddMember("node1", func(c *server.Config) { c.Page = page }), i.AddMember("node2")
	require.NoError(t, first.As("ann").Cluster().Create(t.Context(), "office"))
	require.NoError(t, second.As("ann").Cluster().Join(t.Context(), first.Address))
	p := logIn(t, first)
	send := func(image []byte) {
		file := filepath.Join(t.TempDir(), "ringo")
		require.NoError(t, os.WriteFile(file, image, 0o600))
		p.Upload("input[type=file]", file)
		p.Click("Start the update")
	}
	p.Click("Cluster")
	p.Click("Update")
	send(make([]byte, 9000))
	p.See("Send build/ringo")
	send(mediumtest.Image(7, 9000))
	p.See("Rolling update, coordinated by node1. node2: is drained and restarts")
	p.Picture("update")
	p.Click("Stop the update")
	p.Wait(`!document.querySelector(".update")`)
	tasks, err := first.As("ann").Tasks().List(t.Context())
	require.NoError(t, err)
	require.ErrorContains(t, first.As("ann").Wait(t.Context(), tasks[0].ID, nil), "rolling update: it was canceled")
	require.Empty(t, p.Errors())
}

func TestRestartLiveListsTheObstacles(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	p := logIn(t, servertest.Install(t).Add("node1", func(c *server.Config) { c.Page = page }))
	goTo(p, "Node")
	p.Click("Restart live")
	p.See("the machine has no way to restart without its firmware")
	require.Empty(t, p.Errors())
}
