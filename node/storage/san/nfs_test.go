package san

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/log"
	"ringo/storage/nfs/memserver"
)

// A NAS that has just started creates no files until its grace period ends, which takes 90 s on Linux.
func TestCreateWaitsForTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nas := memserver.New(memserver.Options{Exports: []memserver.Export{{Path: "/data"}}, Grace: 90 * time.Second})
		defer nas.Close()
		nas.Stop()
		nas.Start()
		b := &bundle.Bundle{Shares: []bundle.Share{{Name: "nas", URL: "nfs://192.0.2.1/data/vms"}}}
		m := NewManager(Env{Life: t.Context(), Log: log.New(), Bundle: func() *bundle.Bundle { return b }, DialNAS: nas.Dial})

		made, err := m.Create(t.Context(), "nas/1", 8<<20)
		require.NoError(t, err)
		require.True(t, made)
	})
}
