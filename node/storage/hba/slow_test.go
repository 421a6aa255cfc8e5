package hba

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// While an array fails over it answers neither a write nor its abort. qla2xxx waits 40 s for that answer, lpfc 60 s.
func TestSlowAbortDoesNotResetTheAdapter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneOptimized(), 1)
		x, result := trapWrite(n, n.disk("active", "slower"))
		time.Sleep(70 * time.Second)
		restarts := n.cards[0].Restarts()
		x.SendUnlessReset()
		require.NoError(t, <-result)
		require.Zero(t, restarts, "restarts of the driver VM within 70 s")
	})
}

func TestDisconnectWaitsForAnAbort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneOptimized(), 1)
		r := n.registry("active", "slower")
		require.NoError(t, r.Register(t.Context(), 10))
		x, result := trapWrite(n, r)
		r.Disconnect()
		time.Sleep(70 * time.Second)
		require.Zero(t, n.cards[0].Restarts())
		x.Send()
		<-result
	})
}

func TestLUNThatIsMappedAfterTheLogin(t *testing.T) {
	for late := range 2 {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, newArray(), 1)
			time.Sleep(time.Minute)
			for _, c := range n.cards[:1+late] {
				c.Unplug()
				c.Map()
			}
			time.Sleep(time.Minute)
			require.Empty(t, n.LUNs(targets[0]))
			require.NoError(t, write(n.disk(), 1))
		})
	}
}
