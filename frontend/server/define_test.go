package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestDefine(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	d := v1.Definition{
		Name: "new", Memory: 8 * mib, VCPUs: 1, Kernel: "talk", Cmdline: "a: b # c", StartDelay: 1.5, StartOrder: 7,
		Disks: []v1.DefinedDisk{{RAM: mib, Serial: "0123", IOPS: 500, Rate: mib, Burst: "1m30s"}}, NICs: []v1.DefinedNIC{{Network: "lan", Addresses: []string{"10.0.0.1/32"}}},
		CloudInit: &v1.CloudInit{
			UserData: "#cloud-config\nruncmd:\n- [\"a\", 'b: c']\n\n  # \ttab", SSHKeys: []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f #1: ann"},
			Address: []string{"10.0.0.1/24"}, Gateway: []string{"10.0.0.254"}, DNS: []string{"fd00::1"},
		},
	}
	var v v1.VM
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms", "", d, &v))
	require.Equal(t, v1.StateCreated, v.State)
	require.Equal(t, d.Cmdline, v.Definition.Cmdline)
	require.Equal(t, d.StartDelay, v.Definition.StartDelay)
	d.Disks[0].Format = "auto"
	require.Equal(t, d.Disks, v.Definition.Disks)
	require.Equal(t, d.NICs[0].Addresses, v.Definition.NICs[0].Addresses)
	d.CloudInit.Hostname = "new"
	require.Equal(t, d.CloudInit, v.Definition.CloudInit)
	require.False(t, v.Definition.Autostart)
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodPost, "/v1/vms", "", d, &v))

	// What is left out is as in ringo.yaml.
	least := map[string]any{"name": "least", "memory": 8 * mib, "kernel": "talk"}
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms", "", least, &v))
	require.True(t, v.Definition.Autostart)
	require.Equal(t, 100, v.Definition.StartOrder)
	require.NoError(t, c.Do(t.Context(), http.MethodDelete, "/v1/vms/least", client.Any, nil, nil))
	v, err := act(t, c, "new", "pause", client.Any)
	refused(t, http.StatusConflict, err)
	d0 := fetch[v1.VMDetails](t, c, "/v1/vms/new")
	v = d0.VM

	// What was answered can be sent back, and says the same.
	same := v.Definition
	require.NoError(t, c.Do(t.Context(), http.MethodPut, "/v1/vms/new", v.Version, same, &v))
	require.Equal(t, same, v.Definition)

	s.act("new", v1.ActionStart)
	refused(t, http.StatusPreconditionFailed, c.Do(t.Context(), http.MethodPut, "/v1/vms/new", v.Version, same, &v))
	d.Memory = 16 * mib
	require.NoError(t, c.Do(t.Context(), http.MethodPut, "/v1/vms/new", client.Any, d, &v))
	require.EqualValues(t, 8*mib, v.Definition.Memory)
	require.EqualValues(t, 16*mib, v.Next.Memory)
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodDelete, "/v1/vms/new", client.Any, nil, nil))
	s.act("new", v1.ActionStop)

	d.Memory = 3 * mib
	e := refused(t, http.StatusUnprocessableEntity, c.Do(t.Context(), http.MethodPut, "/v1/vms/new", client.Any, d, &v))
	require.Contains(t, e.Found, "a multiple of 2M")
	d.Name = "other"
	refused(t, http.StatusUnprocessableEntity, c.Do(t.Context(), http.MethodPut, "/v1/vms/new", client.Any, d, &v))
	refused(t, http.StatusForbidden, s.As("oli").Do(t.Context(), http.MethodDelete, "/v1/vms/new", client.Any, nil, nil))
	require.NoError(t, c.Do(t.Context(), http.MethodDelete, "/v1/vms/new", client.Any, nil, nil))
	refused(t, http.StatusNotFound, c.Do(t.Context(), http.MethodDelete, "/v1/vms/new", client.Any, nil, nil))
}

func TestSettings(t *testing.T) {
	c := newSite(t).As("ann")
	x := fetch[v1.Settings](t, c, "/v1/settings")
	require.Contains(t, x.Text, "name: demo")
	next := v1.NewSettings{Text: strings.Replace(x.Text, "name: other", "name: another", 1)}
	var y v1.Settings
	require.NoError(t, c.Do(t.Context(), http.MethodPut, "/v1/settings", x.Version, next, &y))
	refused(t, http.StatusPreconditionFailed, c.Do(t.Context(), http.MethodPut, "/v1/settings", x.Version, next, &y))
	fetch[v1.VMDetails](t, c, "/v1/vms/another")
	e := refused(t, http.StatusUnprocessableEntity, c.Do(t.Context(), http.MethodPut, "/v1/settings", client.Any, v1.NewSettings{Text: "vms: 3"}, &y))
	require.Contains(t, e.Found, "ringo.yaml:1: vms")
}
