package archtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOneStatementToALine(t *testing.T) {
	for _, wrong := range tree(t).HiddenStatements() {
		t.Error(wrong)
	}
}

func TestHiddenStatements(t *testing.T) {
	check := func(statement string) []string {
		return Tree{"a.go": []byte("package a\n\nfunc f() {\n" + statement + "\n}\n")}.HiddenStatements()
	}
	for _, plain := range []string{
		"if err := f(); err != nil {}",
		"if x.size, err = f(); err != nil {}",
		"if x.size = f(); x.size > 0 {}",
		"if got, want := f(), g(); got != want {}",
		"switch n := f(); { case n > 0: }",
		"a, b, c = 1, 2, 3",
		"a, b, c, d := f()",
		"defer func() { f() }()",
	} {
		assert.Empty(t, check(plain), plain)
	}
	for _, hidden := range []string{
		"if x.protected = d.protected; d.timeout != 0 {}",
		"if size = f(); x.size > 0 {}",
		"if a, b = 1, f(); b != nil {}",
		"if n := f(); ok {}",
		"if f(); ok {}",
		"if n++; n > 3 {}",
		"if n += 2; n > 3 {}",
		"if ok {} else if x = 1; late {}",
		"switch f(); kind {}",
		"a, b, c, d = 1, 2, 3, 4",
		"defer func() { f(); g() }()",
	} {
		wrong := check(hidden)
		if assert.Len(t, wrong, 1, hidden) {
			assert.Contains(t, wrong[0], "a.go:4: ")
		}
	}
}
