package archtest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportLists(t *testing.T) {
	for _, wrong := range tree(t).UnlistedImports() {
		t.Error(wrong)
	}
}

func TestImportListRule(t *testing.T) {
	files := Tree{
		"a/doc.go":          []byte("// Package a.\n//\n// Imports allowed: b,\n// c/d.\n//\n// More.\npackage a\n"),
		"a/listed.go":       []byte("package a\nimport (\n\"fmt\"\n\"example.org/x\"\n\"ringo/b\"\nd \"ringo/c/d\"\n)\n"),
		"a/x_windows.go":    []byte("package a\nimport (\n\"ringo/c\"\n\"ringo/b/below\"\n)\n"),
		"a/x_test.go":       []byte("package a\nimport \"ringo/tested\"\n"),
		"a/leaf/doc.go":     []byte("// Package leaf.\n//\n// Imports allowed: none.\npackage leaf\n"),
		"a/leaf/x.go":       []byte("package leaf\nimport \"ringo/b\"\n"),
		"a/testdata/doc.go": []byte("package testdata\n"),
		"node/doc.go":       []byte("package node\n"),
		"mute/doc.go":       []byte("package mute\n"),
		"prose/doc.go":      []byte("// Package prose.\n//\n// Imports allowed: b and what is below it.\npackage prose\n"),
	}
	const needs = ` needs a paragraph "Imports allowed: a, b/c." or "Imports allowed: none."`
	require.Equal(t, []string{
		"a imports b/below, which a/doc.go does not allow",
		"a imports c, which a/doc.go does not allow",
		"a/leaf imports b, which a/leaf/doc.go does not allow",
		"mute/doc.go" + needs,
		"prose/doc.go" + needs,
	}, files.UnlistedImports())
}
