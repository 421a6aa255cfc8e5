package server_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// A request keeps its share while it asks other nodes, whose lanes may be full of such requests too.
func TestBusyNodesStillAnswerEachOther(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		nodes := []*servertest.Site{i.AddMember("a"), i.AddMember("b")}
		nodes[0].FormCluster(nodes[1])
		time.Sleep(5 * time.Second)
		var asking sync.WaitGroup
		for n := range 8 {
			c := nodes[n%2].As("ann")
			asking.Go(func() {
				audit, err := client.Get[v1.Audit](t.Context(), c, "/v1/audit?limit=5000")
				assert.NoError(t, err)
				assert.Empty(t, audit.Warnings)
			})
		}
		asking.Wait()
	})
}
