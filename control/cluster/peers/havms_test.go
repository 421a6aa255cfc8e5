package peers

import (
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
)

func TestFailoverWithoutRoomHasAReason(t *testing.T) {
	s := &state.State{
		Members: map[string]*state.Member{"a": {Boot: 1, Memory: 1 << 30}, "b": {Boot: 1, Memory: 4 << 30}},
		VMs:     map[string]*state.VM{"db": {Name: "db", On: true, Owner: "b", Memory: 2 << 30}},
	}
	require.Empty(t, whyUnplaced(s, "db", nil))
	require.Contains(t, whyUnplaced(s, "db", []v1.Member{{Name: "b", Problem: "it does not answer"}}), "1024 MiB on a; not up: b")
}
