package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// foreignNames belong to other projects. The files of Go's library need no entry.
var foreignNames = []string{"encoding.TextMarshaler", "encoding.TextUnmarshaler"}

func TestNamesInDocsAndCommentsExist(t *testing.T) {
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	exists := func(parts ...string) bool {
		_, err := os.Stat(filepath.Join(strings.TrimSpace(string(goroot)), "src", filepath.Join(parts...)))
		return err == nil
	}
	for _, wrong := range tree(t).StaleNames(func(file string) bool {
		return slices.Contains(foreignNames, file) || exists(file) || exists("runtime", file)
	}) {
		t.Error(wrong)
	}
}

func TestStaleNamesRule(t *testing.T) {
	files := Tree{
		"hv/vm.go": []byte("package hv\n// VM is made by hv.New, not hv.Make. VM.Stop is in turn.go; VM.Start in vm.go.\n" +
			"type VM struct{}\nfunc New() {}\nfunc (VM) Start() {}\nfunc TestStartTwice() {}\n"),
		"docs/a.md": []byte("`hv/vm.go`, `hv/old`, `main/disk`, `hv.name`, `proc.go`, `TestStart`, `TestStop`; plain.go"),
	}
	var stale []string
	for _, wrong := range files.StaleNames(func(file string) bool { return file == "proc.go" }) {
		stale = append(stale, strings.TrimSuffix(strings.Fields(wrong)[2], ","))
	}
	require.ElementsMatch(t, []string{"hv/old", "TestStop", "hv.Make", "VM.Stop", "turn.go"}, stale)
}
