package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/member"
)

func TestPartialExtentsWaitForAllMembers(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		allowed := x.a.Node.Pools.Cluster().AllowsPartialExtents
		require.False(t, allowed(), "an updated node may still fall back")
		time.Sleep(130 * time.Second)
		require.True(t, allowed())
		member.ForgetFeatures(x.a.Member, "c")
		time.Sleep(3 * time.Second)
		require.False(t, allowed())
	})
}
