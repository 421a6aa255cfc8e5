package server

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/quota"
	"ringo/internal/limits"
)

func TestTheLastConnectionsAreForAdministrators(t *testing.T) {
	all := new(conns)
	var last *conn
	admit := func(role string) error {
		raw, _ := net.Pipe()
		n := &conn{Conn: raw, all: all}
		all.add(n)
		err := n.admit(role)
		if err == nil {
			last = n
		} else {
			require.NoError(t, n.Close())
		}
		return err
	}
	for range limits.Connections - limits.AdministratorConnections {
		require.NoError(t, admit(v1.RoleOperate))
	}
	require.ErrorContains(t, admit(v1.RoleOperate), "the rest is for administrators")
	require.NoError(t, last.admit(v1.RoleOperate), "an open connection takes further requests")
	for range limits.AdministratorConnections {
		require.NoError(t, admit(v1.RoleAdminister))
	}
	require.ErrorContains(t, admit(v1.RoleAdminister), "2048 connections are open")
	require.NoError(t, last.Close())
	require.Error(t, admit(v1.RoleOperate))
	require.NoError(t, admit(v1.RoleAdminister))
}

func TestTooManyHeaderFieldsAreRefused(t *testing.T) {
	for fields, want := range map[int]int{limits.RequestHeaders: http.StatusOK, limits.RequestHeaders + 1: http.StatusRequestHeaderFieldsTooLarge} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/healthz", nil)
		for i := range fields {
			r.Header.Set(fmt.Sprint("X-", i), "a")
		}
		new(Server).front(w, r)
		require.Equal(t, want, w.Code)
	}
}

// Clients repeat what has the header, so a handler that has done part of its work must not send it.
func TestRetryAfterMeansThatNothingWasBegun(t *testing.T) {
	header := func(refuse func(http.ResponseWriter, *http.Request, error), err error) string {
		w := httptest.NewRecorder()
		refuse(&answer{ResponseWriter: w}, httptest.NewRequest(http.MethodPost, "/v1/vms", nil), err)
		return w.Header().Get("Retry-After")
	}
	require.Equal(t, retryAfter, header(failAdmission, quota.ErrBusy))
	require.Empty(t, header(failAdmission, errcode.TooLarge.New("too large", "")))
	require.Empty(t, header(fail, fault.NoMemory("another task")))
}
