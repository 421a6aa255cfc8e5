package vm

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheNearestOfManyNamesAreListed(t *testing.T) {
	var many []string
	for i := range 3000 {
		many = append(many, fmt.Sprintf("v%04d", i))
	}
	require.Equal(t, "there are 3000, among them: v0096, v0097, v0098, v0099, v0100, v0101, v0102, v0103, v0104, v0105", listNear("v0100x", many))
	require.Contains(t, listNear("a", many), ": v0000, ")
	require.Contains(t, listNear("z", many), ": v2990, ")
	require.Equal(t, "there are: db, web", listNear("mail", []string{"web", "db", "web"}))
	require.Equal(t, "there are none", listNear("mail", nil))
}
