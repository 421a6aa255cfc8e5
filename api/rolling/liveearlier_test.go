package rolling

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// These are the answers of the releases to a path that they lack. Up to 0.3 they have no code.
func TestALiveUpdateDrainsANodeOfAnEarlierRelease(t *testing.T) {
	const found = "there is nothing at this path, or not with this method"
	for release, answer := range map[string]*v1.Error{
		"0.4": {Status: http.StatusNotFound, Code: errcode.NoRoute, Found: found},
		"0.3": {Status: http.StatusNotFound, Found: found},
	} {
		t.Run(release, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var steps []string
				p := &Plan{Live: true, report: func(step string) { steps = append(steps, step) }}
				n := &liveNode{left: 100, check: func() (v1.LiveCheck, error) { return v1.LiveCheck{}, answer }}
				require.NoError(t, p.Update(t.Context(), "b", n, nil))
				require.Contains(t, steps, RestartStep("b"))
			})
		})
	}
}
