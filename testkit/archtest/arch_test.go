package archtest

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// root is the folder of go.mod.
func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(dir, "go.mod"))
	return dir
}

var readRoot = sync.OnceValues(func() (Tree, error) { return ReadTree(os.DirFS("../..")) })

func tree(t *testing.T) Tree {
	t.Helper()
	files, err := readRoot()
	require.NoError(t, err)
	require.Contains(t, files, "testkit/archtest/doc.go")
	return files
}

func TestImports(t *testing.T) {
	graph, err := Load(root(t))
	require.NoError(t, err)
	require.NotEmpty(t, graph)
	for _, wrong := range Check(graph) {
		t.Error(wrong)
	}
}

func TestDocs(t *testing.T) {
	for _, wrong := range tree(t).MissingDocs() {
		t.Error(wrong)
	}
}

func TestUnsafe(t *testing.T) {
	for _, wrong := range tree(t).StrayUnsafe() {
		t.Error(wrong)
	}
}

func TestEmulators(t *testing.T) {
	for _, wrong := range tree(t).StrayEmulators() {
		t.Error(wrong)
	}
	stray := Tree{
		"vmx/run.go": []byte("// Bochs"), "vmx/run_test.go": []byte("// Bochs"), "vmx/bochs_run.go": []byte("// Bochs"),
		"svm/stub.s": []byte("// QEMU"), "storage/qcow2/doc.go": []byte("// QEMU"), "x86/emulator/doc.go": []byte("// TCG"),
	}
	require.Len(t, stray.StrayEmulators(), 2)
}

func TestRequirements(t *testing.T) {
	for _, wrong := range tree(t).Requirements() {
		t.Error(wrong)
	}
}

func TestNothingPrivate(t *testing.T) {
	home, _ := os.UserHomeDir()
	if home != "" {
		home += "/"
	}
	for _, wrong := range tree(t).Private(root(t)+"/", home) {
		t.Error(wrong)
	}
}
