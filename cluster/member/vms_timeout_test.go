package member_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/cluster/core/state"
)

func TestAStopThatIsNotConfirmedIsATimeout(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		require.NoError(t, all[0].Define(t.Context(), state.VM{Name: "web", Definition: web}))
		require.NoError(t, all[0].SetPower(t.Context(), "web", true))
		time.Sleep(5 * time.Second)
		e, ok := errors.AsType[*errcode.Error](all[0].WaitStopped(t.Context(), "web"))
		require.True(t, ok)
		require.Equal(t, errcode.Timeout, e.Code)
	})
}
