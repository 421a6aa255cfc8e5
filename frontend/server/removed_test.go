package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

func TestCertificateOfARemovedUser(t *testing.T) {
	i, old := servertest.Install(t), t.TempDir()
	require.NoError(t, i.Keys.WriteUser("vic", old))
	require.NoError(t, i.Keys.RemoveUser("vic"))
	_, err := i.Keys.AddUser("vic", v1.RoleAdminister)
	require.NoError(t, err)
	s := i.Add(servertest.Name)
	_, err = client.Get[v1.Session](t.Context(), s.From(old), "/v1/session")
	refused(t, http.StatusUnauthorized, err)
	fetch[v1.Session](t, s.As("vic"), "/v1/session")
}
