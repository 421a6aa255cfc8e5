package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestAMemberKnowsWhatAnotherHasConfirmed(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		nodes := i.NewRack().AddCluster(i, "a", "b")
		a, b, c := nodes[0], nodes[1], nodes[0].As("ann")
		ctx := t.Context()
		i.DelayLinks(5 * time.Millisecond)
		for i := range 10 {
			name := fmt.Sprint("vm", i)
			b.Cluster(t) // fills the cache
			_, err := c.VMs().Create(ctx, v1.Definition{Name: name, Memory: 8 * mib, Kernel: "talk"})
			require.NoError(t, err)
			require.NoError(t, c.VMs().Protect(ctx, name, client.Any, v1.Protect{}))
			if i%2 == 0 {
				require.True(t, slices.ContainsFunc(b.Cluster(t).VMs, func(v v1.ClusterVM) bool { return v.Name == name && v.Protected }))
			}
			require.NoError(t, b.As("ann").Do(ctx, http.MethodGet, "/v1/vms/"+name, "", nil, nil))
		}

		s := &site{b, t}
		browser, _ := s.login("vic", s.Passwords["vic"])
		_, _, header := s.ask(browser, http.MethodGet, "/v1/vms/vm0", "")
		require.Empty(t, header.Get(v1.StaleHeader))
		user := b.As("vic")
		stale := func() bool {
			require.NoError(t, user.Do(ctx, http.MethodGet, "/v1/vms/vm0", "", nil, nil))
			return user.Stale()
		}
		require.False(t, stale())
		a.Fail()
		time.Sleep(5 * time.Second)
		began := time.Now()
		status, _, header := s.ask(browser, http.MethodGet, "/v1/vms/vm0", "")
		require.Equal(t, []any{http.StatusOK, "no quorum"}, []any{status, header.Get(v1.StaleHeader)})
		_, text, _ := s.ask(browser, http.MethodGet, "/v1/vms/absent", "")
		require.Contains(t, text, "no quorum")
		require.Less(t, time.Since(began), 100*time.Millisecond)
		require.True(t, stale())
	})
}
