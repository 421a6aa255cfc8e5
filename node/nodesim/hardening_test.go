package nodesim

import (
	"crypto/sha256"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/rotation"
	"ringo/node"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
)

// demandSignedImages does what ringoctl key require-signatures does.
func (w *world) demandSignedImages() {
	r := rotation.Rotator{
		Folder: w.keys, Addresses: map[string]string{}, Dial: w.admin.Dial,
		Report: func(line string) { w.logf("%s", line) },
		Warn:   func(line string) { w.logf("%s", line) },
	}
	for _, m := range w.machines {
		r.Addresses[m.name] = m.address.String()
	}
	require.NoError(w.t, r.DemandSignedImages(w.t.Context(), true))
}

// updateSigned runs a rolling update with the key folder's signature.
func (w *world) updateSigned(image []byte) {
	signature, err := w.keys.SignImages(sha256.Sum256(image))
	require.NoError(w.t, err)
	require.NoError(w.t, w.machines[0].api.WithSignature(signature).UpdateCluster(w.t.Context(), image, w.logf))
}

// requireRuns checks that the machine has kept an image and boot options.
func (m *machine) requireRuns(image []byte, options string) {
	m.w.t.Helper()
	n, err := m.api.Node().Get(m.w.t.Context())
	require.NoError(m.w.t, err)
	require.Equal(m.w.t, &v1.BootImage{Digest: medium.DigestOf(image), Options: options}, n.Image, m.name)
}

// TestHardenedClusterThroughUpdatesAndPowerCuts: the demand for signatures and the boot options outlast both.
func TestHardenedClusterThroughUpdatesAndPowerCuts(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		g := w.protectedGuest(w.machines[0], "db", 1)
		first, second := mediumtest.Image(1, 16<<10), mediumtest.Image(2, 16<<10)
		w.demandSignedImages()
		w.updateSigned(first)

		for _, m := range w.machines {
			require.NoError(t, m.api.Node().SetBootOptions(t.Context(), "smt=off"))
		}
		w.updateSigned(second)

		// The first power cut begins the trial of other options, and the second ends it too early.
		tried := w.machines[1]
		require.NoError(t, tried.api.Node().SetBootOptions(t.Context(), "iommu=off"))
		for range 2 {
			for _, m := range w.machines {
				m.cutPower()
			}
			for _, m := range w.machines {
				m.start()
			}
			time.Sleep(node.ProofTime / 2)
		}
		w.mustWrite(failoverTime, g)

		for _, m := range w.machines {
			m.requireRuns(second, "smt=off")
			require.ErrorContains(t, m.api.UpdateCluster(t.Context(), first, w.logf), keys.ErrUnsigned.Error(), m.name)
		}
	})
}
