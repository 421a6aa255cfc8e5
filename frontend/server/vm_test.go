package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// act asks for something of a VM.
func act(t testing.TB, c *client.Client, vm, action, version string) (v v1.VM, err error) {
	t.Helper()
	return v, c.Do(t.Context(), http.MethodPost, "/v1/vms/"+vm+"/"+action, version, nil, &v)
}

func TestVMs(t *testing.T) {
	s := newSite(t)
	c := s.As("oli")
	require.NoError(t, s.As("ann").Volumes().Create(t.Context(), "main/data", mib))

	vms := fetch[[]v1.VM](t, c, "/v1/vms")
	require.Len(t, vms, 2)
	require.Equal(t, v1.StateCreated, vms[0].State)
	require.Equal(t, "main/data", vms[0].Definition.Disks[0].Volume)

	_, err := act(t, c, "demo", v1.ActionStart, "")
	e := refused(t, http.StatusPreconditionRequired, err)
	require.Contains(t, e.Do, vms[0].Version)
	v, err := act(t, c, "demo", v1.ActionStart, vms[0].Version)
	require.NoError(t, err)
	require.Equal(t, v1.StateRunning, v.State)
	require.NotEqual(t, vms[0].Version, v.Version)

	_, err = act(t, c, "demo", v1.ActionStop, vms[0].Version)
	refused(t, http.StatusPreconditionFailed, err)
	_, err = act(t, c, "demo", v1.ActionStart, client.Any)
	e = refused(t, http.StatusConflict, err)
	require.Equal(t, "POST /v1/vms/demo/start", e.Asked)

	for _, step := range []struct{ action, state string }{
		{v1.ActionPause, v1.StatePaused}, {v1.ActionResume, v1.StateRunning}, {v1.ActionNMI, v1.StateRunning},
		{v1.ActionReset, v1.StateRunning}, {v1.ActionStop, v1.StateStopped},
	} {
		v, err = act(t, c, "demo", step.action, v.Version)
		require.NoError(t, err, step.action)
		require.Equal(t, step.state, v.State, step.action)
	}
	d := fetch[v1.VMDetails](t, c, "/v1/vms/demo")
	require.Equal(t, "demo", d.Name)
	require.Len(t, d.Disks, 1)
	require.Len(t, d.NICs, 1)
	require.NotZero(t, d.CPU.Exits)
	_, err = client.Get[v1.VMDetails](t.Context(), c, "/v1/vms/none")
	e = refused(t, http.StatusNotFound, err)
	require.Contains(t, e.Found, "demo, other")
}
