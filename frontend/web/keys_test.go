package web_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

// TestNodeKeys looks at a cluster in which only one node has taken the first step of a CA rotation.
func TestNodeKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := office(t)[0]
	require.NoError(t, s.Keys.BeginAuthority())
	u, err := s.Keys.Update(v1.NodeKeys{Node: s.Name})
	require.NoError(t, err)
	_, err = s.As("ann").Access().UpdateKeys(t.Context(), s.Name, u)
	require.NoError(t, err)
	p := logIn(t, s)
	goTo(p, "Node")
	for _, text := range []string{
		"Trusts the new CA too", "Never rotated, behind other nodes", "ringoctl key resume", "ringoctl key rotate-ca",
		s.Keys.Authority().NotAfter.Local().Format(time.DateOnly),
	} {
		p.See(text)
	}
	p.Eval(`[...document.querySelectorAll("h2")].find(h => h.textContent === "Node keys").scrollIntoView()`)
	p.Picture("node-keys")
	require.Empty(t, p.Errors())
}
