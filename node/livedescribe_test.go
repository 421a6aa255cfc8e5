package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAfterAPanicIsAPartLeftOutThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := func() string {
			time.Sleep(time.Minute)
			return "late"
		}
		began := time.Now()
		require.Empty(t, partOf(true, late))
		require.Equal(t, partTime, time.Since(began))

		require.Equal(t, "at once", partOf(true, func() string { return "at once" }))
		require.Equal(t, "late", partOf(false, late))
	})
}
