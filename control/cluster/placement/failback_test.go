package placement

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestFailedFailbackSaysWhatHasBecomeOfTheVM(t *testing.T) {
	before := v1.VM{Name: "shop", Node: "a", State: v1.StateRunning, Uptime: 600}
	running := func(node string, uptime float64) v1.VM {
		return v1.VM{Node: node, State: v1.StateRunning, Uptime: uptime}
	}
	for _, c := range []struct {
		now  v1.VM
		back bool
		want string
	}{
		{running("a", 660), false, "shop stays on a: memory is closed"},
		{running("c", 3), false, "shop was restarted and runs on c, because its migration from a was interrupted"},
		{running("b", 3), true, "is back, but was restarted, because its migration from a was interrupted"},
		{running("b", 660), true, "is back"},
		{running("c", 660), false, "the migration of shop from a was interrupted; its state on c is running"},
		{v1.VM{Node: "a", State: v1.StateUnknown, Reason: "silent"}, false, "the migration of shop from a was interrupted; its state on a is unknown: silent"},
		{v1.VM{}, false, "shop is on no node, after its migration from a was interrupted"},
	} {
		outcome, err := afterFailure(&before, &c.now, "b", time.Minute, errors.New("memory is closed"))
		if c.back {
			require.NoError(t, err)
			require.Equal(t, c.want, outcome)
		} else {
			require.EqualError(t, err, c.want)
		}
	}
}
