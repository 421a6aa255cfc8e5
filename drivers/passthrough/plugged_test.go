package passthrough

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
)

func TestPluggedCardsAndVMsStayApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		card := []*pci.Device{s.find(switched).Device}
		require.True(t, s.RemovePlugged(card))
		require.Nil(t, s.find(switched))

		a, err := s.claim("VM web", neighbor)
		require.NoError(t, err)
		require.ErrorContains(t, s.AddPlugged(card), "isolation group of 0000:07:00.0, which VM web has")
		require.NoError(t, a.Close())
		require.False(t, s.RemovePlugged([]*pci.Device{s.find(neighbor).Device}), "a VM has had it")

		require.NoError(t, s.AddPlugged(card))
		_, err = s.claim("VM web", neighbor)
		require.ErrorContains(t, err, switched+" is in its isolation group")
		require.NotEqual(t, s.device(nvme).Group, s.device(switched).Group)
	})
}
