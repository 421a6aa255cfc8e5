package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestInstallSparesTheDiskOfAClusterPool: a node that restarts without quorum has not opened it yet.
func TestInstallSparesTheDiskOfAClusterPool(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Stateless = true
		all, ctx := i.NewRack().AddCluster(i, "a", "b", "c"), t.Context()
		_, err := all[0].As("ann").Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"a:data", "b:data"}})
		require.NoError(t, err)
		for _, s := range all {
			s.Fail()
		}
		all[0].Boot(nil)
		time.Sleep(5 * time.Second)
		_, err = all[0].As("ann").Node().PlanInstall(ctx, v1.Install{Disk: "data"})
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "pool tank")
	})
}
