package archtest

import (
	"slices"
	"strings"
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

// A frame's sender recovers the panics of its receiver, and other senders need the same locks.
func TestAPanicInThePathOfAFrameLeavesNoLockHeld(t *testing.T) {
	graph, err := Load(root(t))
	require.NoError(t, err)
	packages := []string{"ringo/devices/e1000e", "ringo/devices/virtio/net", "ringo/devices/vmxnet3"}
	for _, path := range packagesOfImage(graph) {
		if strings.HasPrefix(path, "ringo/network/") {
			packages = append(packages, path)
		}
	}
	require.Contains(t, packages, "ringo/network/stack")
	require.Empty(t, tree(t).UndeferredUnlocks(packages))
}

func TestUnsafeAfterPanic(t *testing.T) {
	check := func(name, statements string) []string {
		return Tree{name: []byte("package a\n\nfunc f() {\n" + statements + "\n}\n")}.UnsafeAfterPanic([]string{"ringo/control"})
	}
	for _, safe := range []string{"mu.Lock()\ndefer mu.Unlock()", "panics.Go(f)", "g(func() { l.Unlock() })"} {
		assert.Empty(t, check("control/a/a.go", safe), safe)
	}
	for _, unsafe := range []string{
		"go f()", "var all sync.WaitGroup", "mu.Lock()\nmu.Unlock()", "mu.RLock()\nmu.RUnlock()", "unlock := lock()\nunlock()",
		"switch {\ndefault:\nmu.Lock()\nmu.Unlock()\n}",
	} {
		assert.Len(t, check("control/a/a.go", unsafe), 1, unsafe)
		assert.Empty(t, check("control/a/a_test.go", unsafe), unsafe)
		assert.Empty(t, check("storage/a.go", unsafe), unsafe)
	}
}

func TestEachPackageOfTheImageHasAReach(t *testing.T) {
	graph, err := Load(root(t))
	require.NoError(t, err)
	all := packagesOfImage(graph)
	require.Contains(t, all, Module+"/memory")
	for _, path := range all {
		_, listed := panics.ReachOf(path)
		assert.True(t, listed, "internal/panics does not say what a panic in %s may have harmed", path)
	}
}

func packagesOfImage(graph []Package) (all []string) {
	inImage := map[string]bool{Module + "/cmd/ringo": true}
	for _, p := range slices.Backward(graph) { // a package comes after those that it imports
		if !inImage[p.ImportPath] {
			continue
		}
		all = append(all, p.ImportPath)
		for _, path := range p.Imports {
			inImage[path] = true
		}
	}
	return all
}
