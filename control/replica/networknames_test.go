package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func TestTheMapOfNetworksFollowsRenamesOnBothSides(t *testing.T) {
	here := &bundle.Bundle{Networks: []bundle.Network{{Name: "standby", FormerNames: []string{"dr"}}}}
	mapped := map[string]string{"lan": "dr", "": "rest"}
	want := map[string]string{"lan": "standby", "office": "standby", "": "rest"}
	require.Equal(t, want, followRenames(mapped, here, [][]string{{"office", "lan"}, {"test", "lab"}}))
}
