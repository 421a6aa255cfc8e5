package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReadWaitsForALaterGrantAndItsIndex(t *testing.T) {
	c := newAlone(t)
	c.pass(2 * time.Second)
	c.lead, c.leader, c.names[2] = nil, 2, "b" // the test answers for the leader
	grant := func(sent Time, index uint64) Output {
		c.lease.handleGrant(c.Core, &Grant{Boot: c.o.Boot, Sent: sent, Lease: c.o.Lease, Index: index})
		return c.Take()
	}
	earlier, now := c.lease.renewSent, c.now
	first, err := c.ReadIndex(now)
	require.NoError(t, err)
	second, err := c.ReadIndex(now + 1)
	require.NoError(t, err)
	require.Len(t, c.Take().Messages, 1, "one request at a time")

	require.Empty(t, grant(earlier, c.applied).Done, "the answer to an earlier request")
	require.Empty(t, grant(now, c.applied+1).Done, "the node lags")
	c.applied++
	out := grant(now, c.applied)
	require.Equal(t, []Done{{Request: first}}, out.Done)
	require.Equal(t, []Done{{Request: second}}, grant(out.Messages[0].Renew.Sent, c.applied).Done)

	_, err = c.ReadIndex(now + 2*c.o.Lease)
	require.ErrorIs(t, err, ErrNoQuorum)
}
