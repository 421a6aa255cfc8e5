package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	v1 "ringo/api/v1"
)

func TestALockedAdministratorIsNotLetInAtTheConsole(t *testing.T) {
	password, hash := keys.NewPassword()
	check := func(l keys.Login) error {
		ann := keys.User{Name: "ann", Role: v1.RoleAdminister, Password: hash, Login: l}
		return checkConsoleUser(keys.Directory{Users: []keys.User{ann}}, "ann", password)
	}
	require.NoError(t, check(keys.Login{}))
	require.ErrorIs(t, check(keys.Login{Disabled: true}), keys.ErrDisabled)
	require.ErrorIs(t, check(keys.Login{Expires: 1}), keys.ErrDisabled)
}
