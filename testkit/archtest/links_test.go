package archtest

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestLinks(t *testing.T) {
	require.Empty(t, tree(t).BrokenLinks(os.DirFS(root(t))))
}

func TestBrokenLinks(t *testing.T) {
	files := fstest.MapFS{
		"README.md":   {Data: []byte("[a](docs/a/b.md#the-vms-disk) [b](docs/a/b.md#comment) [c](https://example.org/)")},
		"docs/a/b.md": {Data: []byte("## The VM's `disk`\n```\n# comment\n```\n[d](c.md) [e](#the-vms-disk)")},
	}
	require.Equal(t, []string{"README.md links to docs/a/b.md#comment", "docs/a/b.md links to c.md", "x.go names docs/b.md"},
		Tree{"x.go": []byte("// docs/a/b.md, docs/b.md")}.BrokenLinks(files))
}
