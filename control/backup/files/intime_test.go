package files

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
)

func TestWhatComesTooLateIsUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap, began, undone := budget.From(budget.Fixed(waiterHeap)), time.Now(), make(chan string, 1)
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errSlow)
		defer cancel()
		_, err := inTime(ctx, heap, func() (string, error) {
			time.Sleep(time.Hour)
			return "volume", nil
		}, func(late string) { undone <- late })
		require.ErrorIs(t, err, errSlow)
		require.Equal(t, time.Minute, time.Since(began))
		require.NotZero(t, heap.Used())

		require.Equal(t, "volume", <-undone)
		synctest.Wait()
		require.Zero(t, heap.Used())
	})
}
