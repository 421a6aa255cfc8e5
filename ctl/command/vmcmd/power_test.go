package vmcmd

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// slowStart is a node whose HA VM is starting until a time.
type slowStart struct {
	until time.Time
	then  v1.VMStatus
}

func (s slowStart) RoundTrip(*http.Request) (*http.Response, error) {
	v := v1.VM{Name: "web", Status: s.then}
	if time.Now().Before(s.until) {
		v.Status = v1.VMStatus{State: v1.StatusStarting}
	}
	answer := httptest.NewRecorder()
	answer.Header().Set("Content-Type", "application/json")
	err := json.NewEncoder(answer).Encode(v)
	return answer.Result(), err
}

func TestStartSaysWhatHasBecomeOfAnHAVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		startTaking := func(d time.Duration, then v1.VMStatus) (v1.VM, string, error) {
			return start(t.Context(), client.Over(slowStart{time.Now().Add(d), then}, "a"), "web")
		}
		running := v1.VMStatus{State: v1.StatusRunning}
		v, said, err := startTaking(2*time.Second, running)
		require.NoError(t, err)
		require.Equal(t, "started", said)
		require.Equal(t, running, v.Status)

		_, said, err = startTaking(time.Hour, running)
		require.NoError(t, err)
		require.Equal(t, "is starting; to wait for it: ringoctl vm wait web --for running", said)

		_, _, err = startTaking(time.Second, v1.VMStatus{State: v1.StatusStartFailed, Reason: "its disk is missing"})
		require.EqualError(t, err, "the VM web does not start: its disk is missing")
	})
}
