package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
)

// TestForwardingKeepsEscapedNames: a slash in a name, as in a LUN's name, selects no other route.
func TestForwardingKeepsEscapedNames(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a := threeMembers(t, install(t))["a"].As("ann")
		for _, c := range []*client.Client{a, a.On("a"), a.On("b")} {
			for _, name := range []string{"array/1", "a b?c#d%2F"} {
				require.Contains(t, refused(t, http.StatusNotFound, c.Node().WipeDisk(t.Context(), name)).Found, name)
			}
			_, err := c.VMs().Get(t.Context(), "demo/text")
			refused(t, http.StatusNotFound, err)
		}
	})
}
