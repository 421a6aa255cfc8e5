package lazyregexp

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTestsCompileAtOnce(t *testing.T) {
	require.Panics(t, func() { New("(") })
	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{"ringo"}
	r := New("^a+$")
	require.Nil(t, r.re)
	require.True(t, r.MatchString("aa"))
}
