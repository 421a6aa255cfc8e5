package block

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// pairs takes the requests that have succeeded two at a time.
type pairs struct{ calls [][]uint64 }

func (p *pairs) Complete(r *Request, _ bool) { p.calls = append(p.calls, []uint64{r.Tag}) }

func (p *pairs) CompleteBatch(batch []*Request) int {
	if batch[0].Err != nil || batch[1].Err != nil {
		return 0
	}
	p.calls = append(p.calls, []uint64{batch[0].Tag, batch[1].Tag})
	return 2
}

func TestFinishAllCompletesEachOnce(t *testing.T) {
	var p pairs
	var batch []*Request
	for i, err := range []error{nil, nil, ErrRange, nil, nil, nil} {
		batch = append(batch, &Request{Err: err, Done: &p, Tag: uint64(i)})
	}
	FinishAll(batch)
	require.Equal(t, [][]uint64{{0, 1}, {2}, {3, 4}, {5}}, p.calls)
}

func TestHandleCountsMixedBatches(t *testing.T) {
	var batch []*Request
	for i, op := range []Op{Read, Read, Write, 99, Read, Write, Write} {
		batch = append(batch, &Request{Op: op, Length: 1 << i, Done: &pairs{}})
	}
	h := NewHandle(newRAM(4096), false, nil)
	h.Submit(0, batch)
	require.Equal(t, Count{3, 1 + 2 + 16}, h.Count(Read))
	require.Equal(t, Count{3, 4 + 32 + 64}, h.Count(Write))
}
