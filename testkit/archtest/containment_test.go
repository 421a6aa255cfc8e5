package archtest

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/internal/panics"
)

func TestManagementSurvivesItsPanics(t *testing.T) {
	for _, wrong := range tree(t).UnsafeAfterPanic(panics.Management) {
		t.Error(wrong)
	}
}

func TestUnsafeAfterPanic(t *testing.T) {
	check := func(name, statements string) []string {
		return Tree{name: []byte("package a\n\nfunc f() {\n" + statements + "\n}\n")}.UnsafeAfterPanic([]string{"ringo/control"})
	}
	for _, safe := range []string{"mu.Lock()\ndefer mu.Unlock()", "panics.Go(f)", "g(func() { l.Unlock() })"} {
		assert.Empty(t, check("control/a/a.go", safe), safe)
	}
	for _, unsafe := range []string{"go f()", "var all sync.WaitGroup", "mu.Lock()\nmu.Unlock()", "mu.RLock()\nmu.RUnlock()", "unlock := lock()\nunlock()"} {
		assert.Len(t, check("control/a/a.go", unsafe), 1, unsafe)
		assert.Empty(t, check("control/a/a_test.go", unsafe), unsafe)
		assert.Empty(t, check("storage/a.go", unsafe), unsafe)
	}
}

func TestEachPackageOfTheImageHasAReach(t *testing.T) {
	graph, err := Load(root(t))
	require.NoError(t, err)
	inImage := map[string]bool{Module + "/cmd/ringo": true}
	for _, p := range slices.Backward(graph) { // a package comes after those that it imports
		if !inImage[p.ImportPath] {
			continue
		}
		_, listed := panics.ReachOf(p.ImportPath)
		assert.True(t, listed, "internal/panics does not say what a panic in %s may have harmed", p.ImportPath)
		for _, path := range p.Imports {
			inImage[path] = true
		}
	}
	require.True(t, inImage[Module+"/memory"])
}
