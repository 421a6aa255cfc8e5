package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestClone(t *testing.T) {
	s := newSite(t)
	c := s.As("ann")
	clone := func(of, name string) (task v1.Task, err error) {
		err = c.Do(t.Context(), http.MethodPost, "/v1/vms/"+of+"/clone", client.Any, v1.Clone{Name: name}, &task)
		return task, err
	}
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/data", Size: mib}, nil))
	s.act("demo", v1.ActionStart)
	require.Contains(t, completes(t, c)(clone("demo", "new")), "crash-consistent")
	v := fetch[v1.VMDetails](t, c, "/v1/vms/new")
	require.Equal(t, v1.StateCreated, v.State)
	require.Equal(t, "main/new-data", v.Definition.Disks[0].Volume)
	_, err := clone("demo", "other")
	refused(t, http.StatusConflict, err)
	_, err = clone("demo", "a b")
	refused(t, http.StatusUnprocessableEntity, err)
	_, err = clone("none", "x")
	refused(t, http.StatusNotFound, err)
}
