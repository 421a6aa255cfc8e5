package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestCheckpointsAreShownAndDeleted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	fillVolume(t, c, "main/data")
	x, err := c.Exports().Open(t.Context(), "demo", v1.NewExport{Key: "k", Checkpoint: v1.NewCheckpoint{Keep: 3600, Notes: "for <b>chain.key</b>"}})
	require.NoError(t, err)
	require.NoError(t, c.Exports().Close(t.Context(), "demo", x.ID))
	p := logIn(t, s)
	p.Click("main a[href$='/demo']")
	p.Click("main a[href$='demo/snapshots']")
	p.See("another program's next incremental backup")
	p.Click("main a[href$='demo/backups']")
	p.See("Checkpoints of other backup programs")
	p.See("for <b>chain.key</b>")
	p.Click("Delete " + x.Snapshot.Name)
	submit(p)
	all, err := c.Snapshots().List(t.Context(), "demo")
	require.NoError(t, err)
	require.Empty(t, all)
}
