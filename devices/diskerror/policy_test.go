package diskerror

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestVerdicts(t *testing.T) {
	policies := [...]Policy{{}, {HoldIfFull: true}, {Hold: true}}
	for err, verdicts := range map[error][len(policies)]Verdict{
		block.ErrNoSpace:     {Report, Hold, Hold},
		block.ErrMedium:      {Report, Report, Hold},
		block.ErrGone:        {Report, Report, Hold},
		block.ErrRange:       {Report, Report, Report},
		block.ErrReadOnly:    {Report, Report, Report},
		block.ErrUnsupported: {Report, Report, Report},
		block.ErrAborted:     {Repeat, Repeat, Repeat},
	} {
		for i, p := range policies {
			var told []Verdict
			p.OnHold = func(error) { told = append(told, Hold) }
			p.OnReport = func(error) { told = append(told, Report) }
			require.Equal(t, verdicts[i], p.Judge(fmt.Errorf("write: %w", err)), "%v, policy %d", err, i)
			if err == block.ErrUnsupported || err == block.ErrAborted {
				require.Empty(t, told, "%v is no failure", err)
			} else {
				require.Equal(t, verdicts[i:i+1], told)
			}
		}
	}
}
