package bundle

import (
	"slices"
	"strings"
	"unicode"
)

// Limits of a VM's folder.
const (
	maxFolderDepth = 8
	maxFolder      = 255 // bytes
)

// folder reads the path of a VM's folder. Each folder has one spelling, so that equal paths are equal strings.
func (f field) folder() string {
	const what = "names with slashes between them, such as Shop/Databases"
	path, ok := f.scalar(what)
	if !ok {
		return ""
	}
	names := strings.Split(path, "/")
	switch {
	case len(path) > maxFolder:
		f.problem(ErrTooMuch, "found %d bytes, at most %d are allowed", len(path), maxFolder)
	case len(names) > maxFolderDepth:
		f.problem(ErrTooMuch, "found %d levels, at most %d are allowed", len(names), maxFolderDepth)
	case slices.ContainsFunc(names, isBadFolderName):
		f.problem(ErrValue, "found %s, expected %s; no name is empty, or begins or ends with a space", quote(path), what)
	default:
		return path
	}
	return ""
}

func isBadFolderName(name string) bool {
	isHidden := func(r rune) bool { return !unicode.IsPrint(r) }
	return name == "" || name != strings.TrimSpace(name) || strings.ContainsFunc(name, isHidden)
}
