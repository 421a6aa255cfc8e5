package rotation_test

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
)

func TestEachWayForAnImageDemandsItsSignature(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.WithBootDisk(t, func() {})
		a, b, _ := s.cluster()
		require.NoError(t, s.rotator().DemandSignedImages(t.Context(), true))
		ctx, admin, image := t.Context(), s.admin(a), mediumtest.Image(7, 16<<10)
		size := int64(len(image))
		for name, err := range map[string]error{
			"update":                         admin.Node().Update(ctx, bytes.NewReader(image), size),
			"update of a member by its peer": admin.On("c").Node().Update(ctx, bytes.NewReader(image), size),
			"rolling update":                 admin.UpdateCluster(ctx, image, t.Logf),
			"installation":                   admin.Node().Install(ctx, v1.Install{Disk: "sda"}, bytes.NewReader(image), size),
		} {
			require.ErrorContains(t, err, keys.ErrUnsigned.Error(), name)
			require.Equal(t, errcode.Forbidden, v1.CodeOf(err), name)
		}

		signature, err := s.Keys.SignImages(sha256.Sum256(image))
		require.NoError(t, err)
		require.NoError(t, admin.WithSignature(signature).On("c").Node().Update(ctx, bytes.NewReader(image), size))
		task, err := admin.WithSignature(signature).Cluster().StartUpdate(ctx, bytes.NewReader(image), size)
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Equal(t, medium.DigestOf(image), b.Node.NextImage().Digest, "the coordinator passes the signature on")
		require.NoError(t, admin.Tasks().Cancel(ctx, task.ID))
	})
}

func TestDemandForSignaturesNeedsAllNodes(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, _, _ := s.cluster()
		demanded := func() (all []string) {
			nodes, err := s.admin(a).Access().Keys(t.Context())
			require.NoError(t, err)
			for _, n := range nodes {
				all = append(all, n.Signatures)
			}
			return all
		}
		_, err := s.Keys.Node("away")
		require.NoError(t, err)
		require.ErrorContains(t, s.rotator().DemandSignedImages(t.Context(), true), "nothing was changed")
		require.NotContains(t, demanded(), v1.SignaturesRequired)

		forced := s.rotator()
		forced.Force = true
		require.ErrorContains(t, forced.DemandSignedImages(t.Context(), true), "these nodes lack the change")
		require.NotContains(t, demanded(), v1.SignaturesOptional)

		require.NoError(t, s.rotator().Revoke(t.Context(), "away"))
		require.NotContains(t, demanded(), v1.SignaturesOptional)
		require.NoError(t, s.rotator().DemandSignedImages(t.Context(), false))
		require.NotContains(t, demanded(), v1.SignaturesRequired)
	})
}

// Release 0.4 takes any image.
func TestDemandForSignaturesRefusesAnImageThatIgnoresIt(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.WithBootDisk(t, func() {})
		a, _, _ := s.cluster()
		require.NoError(t, s.rotator().DemandSignedImages(t.Context(), true))
		image := mediumtest.EarlierImage(7, 16<<10)
		signature, err := s.Keys.SignImages(sha256.Sum256(image))
		require.NoError(t, err)
		err = s.admin(a).WithSignature(signature).Node().Update(t.Context(), bytes.NewReader(image), int64(len(image)))
		require.ErrorContains(t, err, "would take unsigned images")
	})
}

func TestDemandForSignaturesStopsAnUnsignedImageThatWaits(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.WithBootDisk(t, func() {})
		a, _, _ := s.cluster()
		image := mediumtest.Image(7, 16<<10)
		require.NoError(t, s.admin(a).Node().Update(t.Context(), bytes.NewReader(image), int64(len(image))))
		require.NoError(t, s.rotator().DemandSignedImages(t.Context(), true))
		require.Nil(t, a.Node.NextImage())
		require.Contains(t, strings.Join(s.warnings, "\n"), "a no longer tries the image "+medium.DigestOf(image))
	})
}
