package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// TestLeaveAfterTheAnswer: a node that turns off leaves its answer the time to arrive.
func TestLeaveAfterTheAnswer(t *testing.T) { onFakeClock(t, testLeaveAfterTheAnswer) }

func testLeaveAfterTheAnswer(t *testing.T) {
	s := &site{install(t).Add("web"), t}
	asked, gone := time.Now(), make(chan time.Duration, 1)
	s.Node.OnClose(func() { gone <- time.Since(asked) })
	var task v1.Task
	require.NoError(t, s.As("ann").Do(t.Context(), http.MethodPost, "/v1/node/poweroff", client.Any, nil, &task))
	require.GreaterOrEqual(t, <-gone, 500*time.Millisecond)
}
