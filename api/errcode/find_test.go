package errcode

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFind(t *testing.T) {
	full := NoSpace.New("the pool is full", "add space")
	opening := Fallback(Conflict.New("the disk cannot be opened", ""))
	malformed := Fallback(Invalid.New("the image is corrupt", ""))
	both := func(outer, inner error) error { return fmt.Errorf("%w: %w", outer, inner) }

	for name, c := range map[string]struct {
		err  error
		want Code
	}{
		"a wrapped error keeps its code":         {fmt.Errorf("disk 0: %w", full), NoSpace},
		"so does a joined one":                   {errors.Join(errors.New("undo has failed"), full), NoSpace},
		"and one with a subject":                 {About("VM web", full), NoSpace},
		"and a restated one":                     {Restate(full, "no room"), NoSpace},
		"the caller's code counts":               {PeerFailed.Wrap(full, ""), PeerFailed},
		"a fallback counts alone":                {opening, Conflict},
		"a fallback yields to its cause":         {both(opening, full), NoSpace},
		"also to a cause that is a fallback":     {both(opening, malformed), Invalid},
		"and to an expired context":              {both(opening, context.DeadlineExceeded), Timeout},
		"any other code counts before a timeout": {both(full, context.DeadlineExceeded), NoSpace},
	} {
		found := Find(c.err)
		if assert.NotNil(t, found, name) {
			assert.Equal(t, c.want, found.Code, name)
		}
	}
	assert.Equal(t, "add space", Find(both(opening, full)).Do)
	assert.Nil(t, Find(About("VM web", errors.New("no code"))))
	assert.Nil(t, Find(nil))
}

func TestASubjectIsNamedOnce(t *testing.T) {
	cause := errors.New("it is not empty")
	err := About("array/3", errors.Join(About("array/3", cause)))
	require.EqualError(t, err, "array/3: it is not empty")
	require.ErrorIs(t, err, cause)

	require.EqualError(t, About("node b", err), "node b: array/3: it is not empty")
	require.Equal(t, "node b", SubjectOf(About("node b", err)))
	require.NoError(t, About("node b", nil))
}
