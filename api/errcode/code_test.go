package errcode

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryCodeIsDescribed(t *testing.T) {
	source, err := os.ReadFile("code.go")
	require.NoError(t, err)
	require.Len(t, regexp.MustCompile(` Code = "`).FindAll(source, -1), len(All()))
}

func TestCodesOfReleasedNodes(t *testing.T) {
	require.Equal(t, NoRoute, OfReleased(404, "there is nothing at this path, or not with this method"))
	require.Equal(t, NoVM, OfReleased(404, `no such VM: "there is nothing at this path"`))
	require.Equal(t, UnknownField, OfReleased(422, "validation failed; unexpected property (body.tags)"))
	require.Equal(t, Invalid, OfReleased(422, "validation failed"))
	require.Equal(t, BadRequest, OfReleased(431, ""))
}
