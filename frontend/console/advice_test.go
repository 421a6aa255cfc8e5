package console

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
)

func TestARefusalIsShownWithItsAdvice(t *testing.T) {
	refusal := errcode.Conflict.New("it is a disk of a template", "convert that to a VM first")
	require.Equal(t, "volume main/a: it is a disk of a template\nconvert that to a VM first", withAdvice(errcode.About("volume main/a", refusal)))
	require.Equal(t, "delete: it is a disk of a template\nconvert that to a VM first", withAdvice(fmt.Errorf("delete: %w", refusal)))
}
