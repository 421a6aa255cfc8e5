package migrations

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestMigrationOutlastsItsUser(t *testing.T) {
	var answer error
	asSystem := 0
	dial := withFallback(
		func(context.Context) (io.ReadWriteCloser, error) { return nil, answer },
		func(context.Context) (io.ReadWriteCloser, error) {
			asSystem++
			return nil, nil
		},
	)
	removed := fmt.Errorf("node b: %w", &v1.Error{Status: http.StatusUnauthorized})
	for i, step := range []struct {
		answer, want error
		asSystem     int
	}{
		{removed, removed, 0}, // a user without the right begins none
		{nil, nil, 0},
		{os.ErrDeadlineExceeded, os.ErrDeadlineExceeded, 0},
		{removed, nil, 1},
		{&v1.Error{Status: http.StatusForbidden}, nil, 2},
	} {
		answer = step.answer
		_, err := dial(t.Context())
		require.Equal(t, step.want, err, "step %d", i)
		require.Equal(t, step.asSystem, asSystem, "step %d", i)
	}
}
