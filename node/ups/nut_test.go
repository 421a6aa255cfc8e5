package ups

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/testkit/nuttest"
	"ringo/testkit/tier"
)

func TestRealServer(t *testing.T) {
	tier.Long(t)
	s := nuttest.Start(t, "../../build")
	dial, u := new(net.Dialer).DialContext, bundle.UPS{Server: "127.0.0.1:" + s.Port, Name: nuttest.Name}
	await := func(want string) {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			r, err := Read(t.Context(), dial, u)
			require.NoError(c, err)
			require.Equal(c, want, r.String())
		}, time.Minute, 200*time.Millisecond)
	}
	await("on mains, runtime 1h0m0s")
	u.CA = s.CA
	s.Set("OB DISCHRG", 90*time.Second)
	await("on battery, runtime 1m30s")

	other := u
	other.CA = "no certificate"
	_, err := Read(t.Context(), dial, other)
	require.ErrorContains(t, err, "unknown authority")
	u.Name = "other"
	_, err = Read(t.Context(), dial, u)
	require.ErrorContains(t, err, "no UPS of that name")
}
