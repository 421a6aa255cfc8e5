package main

import (
	"strings"
	"testing"

	"github.com/go-crypt/crypt/algorithm/shacrypt"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

func TestGuestPasswordIsStoredAsHash(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	vms := s.As("ann").VMs()
	create := func(more ...string) []string {
		return append([]string{"vm", "create", "web", "--memory", "32M", "--disk", "1M"}, more...)
	}
	requirePassword := func(password string) {
		t.Helper()
		v, err := vms.Get(t.Context(), "web")
		require.NoError(t, err)
		require.Equal(t, "bea", v.Latest().CloudInit.User)
		digest, err := shacrypt.Decode(v.Latest().CloudInit.Password)
		require.NoError(t, err)
		require.True(t, digest.Match(password))
	}
	refused(t, "--user: ", create("--user", "Bea B")...)
	refused(t, "--password-file: the password is empty", create("--password-file", write(t, "\n"))...)
	refused(t, "--password-file: expected one line", create("--password-file", write(t, "sesame\nsesame\n"))...)

	ok(t, create("--user", "bea", "--password-file", write(t, "first sesame\r\n"))...)
	requirePassword("first sesame")
	_, err := vms.Patch(t.Context(), "web", client.Any, v1.VMPatch{Password: "second sesame"})
	require.NoError(t, err)
	requirePassword("second sesame")
	_, err = vms.Patch(t.Context(), "web", client.Any, v1.VMPatch{Password: strings.Repeat("sesame", 50)})
	require.ErrorContains(t, err, "at most 256 bytes")
	require.NotContains(t, err.Error(), "sesame")

	for _, command := range []string{"export", "audit -o json", "task list -o json", "node log"} {
		require.NotContains(t, ok(t, strings.Fields(command)...), "sesame", command)
	}
}
