package membership

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode/remedy"
	"ringo/cluster/member"
	"ringo/control/fault"
)

func TestJoinThroughALoneNodeGivesOnlyItsOwnAdvice(t *testing.T) {
	answer := fault.Describe("invite a member", member.ErrNoCluster)
	e := fault.Describe("join a cluster", errCannotJoin("10.0.0.2", answer))
	require.Equal(t, "cannot join through 10.0.0.2: this node is in no cluster", e.Found)
	require.Equal(t, remedy.GiveMemberAddress, e.Remedy)
}
