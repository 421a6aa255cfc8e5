package archtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFewPlacesAskForHA(t *testing.T) {
	lines := tree(t).HAQuestions()
	assert.LessOrEqual(t, len(lines), MaxHAQuestions, "ask the VM's store instead:\n%s", strings.Join(lines, "\n"))
}

func TestHAQuestions(t *testing.T) {
	code := []byte("package a\n\nvar x = v.IsHA()\nvar y = v.Protected\nvar z = v.ProtectedBy\n")
	files := Tree{"node/vm/a.go": code, "node/vm/keeper.go": code, "node/vm/a_test.go": code, "drivers/a.go": code}
	assert.Equal(t, []string{"node/vm/a.go:3", "node/vm/a.go:4"}, files.HAQuestions())
}
