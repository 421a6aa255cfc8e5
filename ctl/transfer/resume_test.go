package transfer_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/transfer"
)

// runUntil makes a backup that is interrupted once it has passed an offset.
func (b *bed) runUntil(offset uint64) error {
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	j := b.job
	j.Progress = func(_ int, done, _ uint64) {
		if done > offset {
			cancel()
		}
	}
	_, err := transfer.Run(ctx, b.client, j)
	return err
}

func TestBackupFollowsAResumeThatFails(t *testing.T) {
	b := newBed(t, 4<<20)
	b.write(0, 4<<20, 1)
	require.ErrorContains(t, b.runUntil(0), "the same command goes on")

	b.act(v1.ActionStop)
	s, err := b.client.Settings().Get(t.Context())
	require.NoError(t, err)
	require.NoError(t, b.client.Settings().Apply(t.Context(), client.Any, strings.ReplaceAll(s.Text, "lan", "office")))
	b.act(v1.ActionStart)
	b.check(false)
	require.Regexp(t, `cannot be completed: .*settings no longer fit.*lan`, b.notes)
	require.NotContains(t, b.notes, "ringo.yaml")
	b.check(true)
	require.Empty(t, b.notes)
}
