package rotation_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRevokeIsRepeatedAfterAnInterrupt(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		for _, name := range []string{"a", "b"} {
			s.addresses[name] = s.AddMember(name).Address
		}
		_, err := s.Keys.Node("gone")
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		r := s.rotator()
		r.Report = func(string) { cancel() }
		require.ErrorIs(t, r.Revoke(ctx, "gone"), context.Canceled)

		r = s.rotator()
		require.NoError(t, r.Revoke(t.Context(), "gone"))
		require.Contains(t, s.warnings[0], "was revoked before")
		all, err := r.Nodes(t.Context())
		require.NoError(t, err)
		require.Equal(t, []uint64{1, 1}, []uint64{all[0].Generation, all[1].Generation})
		require.ErrorContains(t, r.Revoke(t.Context(), "never"), "has no certificate of a node never")
	})
}
