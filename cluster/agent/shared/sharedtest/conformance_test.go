package sharedtest

import (
	"testing"
	"time"

	"ringo/storage/block"
	"ringo/storage/disktest/fencetest"
)

func TestFencingConformance(t *testing.T) {
	fencetest.Shared(t, func(_ *testing.T, limit time.Duration) fencetest.Array[block.Shared] {
		l := New()
		l.AbortLimit = limit
		return fencetest.Array[block.Shared]{Backend: l, Open: func(int) block.Shared { return l.Connect() }}
	})
}
