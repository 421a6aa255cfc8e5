package users

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
)

func TestEachGuardStopsAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := newManager(t)
		refusal := errors.New("revoked")
		pass, fail := func() error { return nil }, func() error { return refusal }
		for _, guards := range [][2]func() error{{pass, fail}, {fail, pass}} {
			_, err := m.Remove(WithGuard(WithGuard(t.Context(), guards[0]), guards[1]), "eve")
			require.ErrorIs(t, err, refusal)
			require.NotNil(t, m.Keys().User("eve"))
		}
	})
}

func TestAddReplacesNoUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := newManager(t)
		before := *m.Keys().User("eve")
		_, err := m.Add(t.Context(), v1.NewUser{Name: "eve", Role: v1.RoleView})
		require.ErrorContains(t, err, "there is a user eve already")
		require.Equal(t, before, *m.Keys().User("eve"))
	})
}

func TestNodeWithoutAdministratorsChangesUsers(t *testing.T) {
	k := &keys.Node{Users: []keys.User{{Name: "vic", Role: v1.RoleView}}}
	require.NoError(t, keepsAdministrator(k, k.Removal("vic")))
}

func TestOnlyValidTokensAreListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := newManager(t)
		for _, user := range []string{"ann", "eve"} {
			_, err := m.NewToken(t.Context(), user, v1.NewToken{Role: v1.RoleView, Days: 1})
			require.NoError(t, err)
		}
		_, err := m.Change(t.Context(), "eve", v1.UserChange{NewPassword: true})
		require.NoError(t, err)
		require.Len(t, m.Tokens(""), 1)
		time.Sleep(25 * time.Hour)
		require.Empty(t, m.Tokens(""))
	})
}
