package pooltest

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest/fencetest"
)

func TestFencingConformance(t *testing.T) {
	for name, kind := range map[string]Kind{"standard": Standard, "tgt": Tgt, "LIO": LIO} {
		t.Run(name, func(t *testing.T) {
			fencetest.Registry(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Registry] {
				l := NewLUN(kind, "1", 1<<20)
				l.SetAbortLimit(limit)
				return fencetest.Array[block.Registry]{Backend: l, Open: func(n int) block.Registry {
					i, err := l.connect(fmt.Sprint("node", n), 0)
					require.NoError(t, err)
					t.Cleanup(func() { require.NoError(t, i.Close()) })
					return i
				}}
			})
		})
	}
}
