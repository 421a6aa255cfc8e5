package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/panics"
	"ringo/storage/medium/mediumtest"
)

// A restart after a panic passes no boot loader, so an uploaded image still waits on the disk afterwards.
func TestAnUploadedImageIsStillKnownAfterAPanic(t *testing.T) {
	afterAPanic := func(name string, test func(t *testing.T, r *liveRig, digest string)) {
		t.Run(name, func(t *testing.T) {
			onBusyRig(t, func(t *testing.T, r *liveRig) {
				require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
				digest := r.NextImage().Digest
				r.survive(panics.Node)
				r.Prove(func() bool { return true })
				test(t, r, digest)
			})
		})
	}
	// The demand for signed images withdraws an image whose signature nobody has checked.
	afterAPanic("it can be withdrawn", func(t *testing.T, r *liveRig, _ string) {
		_, err := r.WithdrawUpdate()
		require.NoError(t, err)
		next, err := r.medium.Next()
		require.NoError(t, err)
		require.Equal(t, "a", next, "the next boot still tries the uploaded image")
	})
	afterAPanic("boot options keep it", func(t *testing.T, r *liveRig, digest string) {
		require.NoError(t, r.SetBootOptions("smt=off"))
		require.Equal(t, digest, r.NextImage().Digest, "the running image has replaced the uploaded one")
	})
}
