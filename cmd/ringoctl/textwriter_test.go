package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/cli"
	"ringo/ctl/command/backupcmd"
	"ringo/frontend/server/servertest"
	"ringo/internal/limits"
)

func requireText(t *testing.T, output string) {
	t.Helper()
	require.False(t, strings.ContainsFunc(output, func(r rune) bool { return unicode.IsControl(r) && r != '\n' }), "%+q", output)
}

func TestTextWriterEscapesControls(t *testing.T) {
	var out strings.Builder
	fmt.Fprint(cli.TextOnly(cli.TextOnly(&out)), "a\x1b]0;t\a\u009b\x9b\x7f\u202e\rb\tBüro 👩\u200d💻\r\n")
	require.Equal(t, `a\u001b]0;t\u0007\u009b`+"\ufffd"+`\u007f\u202e\u000db`+"\tBüro 👩\u200d💻\r\n", out.String())
}

// Errors of both kinds of command, and JSON and YAML, pass the filter.
func TestForeignTextStaysText(t *testing.T) {
	const inYAML, hostile = `\e]0;title\a\x9d\x85\x7f\u202e`, "\x1b]0;title\a\u009d\u0085\x7f\u202e"
	at(t, servertest.New(t), "ann")
	missing := filepath.Join(t.TempDir(), "\u009d0;title\u009c")
	for _, args := range [][]string{
		{"bundle", "make", "-o", missing, "-keys", "none", write(t, `"`+inYAML+`": 1`)},
		{"bundle", "list", missing},
		{"volume", "upload", missing, "main/a"},
	} {
		_, out, errOut := call(args...)
		require.Contains(t, errOut, "title")
		requireText(t, out+errOut)
	}

	ok(t, "vm", "create", "-f", write(t, `{name: a, memory: 8M, kernel: talk, notes: "`+inYAML+`"}`))
	for format, decode := range map[string]func([]byte, any) error{"json": json.Unmarshal, "yaml": yaml.Unmarshal} {
		_, out, _ := call("vm", "show", "a", "-o", format)
		requireText(t, out)
		var vm struct{ Definition struct{ Notes string } }
		require.NoError(t, decode([]byte(out), &vm))
		require.Equal(t, hostile, vm.Definition.Notes, format)
	}
}

// A new use of the raw streams has to be added here.
func TestFewPlacesBypassTheFilter(t *testing.T) {
	var files []string
	for _, folder := range []string{".", "../../ctl/cli", "../../ctl/localfile", "../../ctl/command", "../../ctl/command/*"} {
		some, err := filepath.Glob(folder + "/*.go")
		require.NoError(t, err)
		files = append(files, some...)
	}
	var found []string
	for _, name := range files {
		source := read(t, name)
		if !strings.HasSuffix(name, "_test.go") && regexp.MustCompile(`Unfiltered\(|os\.Std(out|err)|fmt\.Print|log\.Print`).Match(source) {
			found = append(found, strings.TrimPrefix(name, "../../ctl/"))
		}
	}
	require.Equal(t, []string{
		"main.go", "cli/execute.go", "cli/textwriter.go",
		"command/netcmd/capture.go",  // pcap, which it refuses to a terminal
		"command/nodecmd/monitor.go", // top clears the screen
		"command/trycmd/try.go",      // a node's serial console
		"command/vmcmd/connect.go",   // the bytes of a vsock connection
		"command/vmcmd/console.go",   // frontend/tty filters it
		"command/vmcmd/define.go",    // the user's editor
		"command/vmcmd/guest.go",     // a program's output, unless it goes to a terminal
		"command/vmcmd/screen.go",    // a PNG
	}, found)
}

func TestErrorsAreCut(t *testing.T) {
	require.Len(t, cli.ShortError(errors.New(strings.Repeat("a", limits.MiB))), limits.ErrorText)
	require.True(t, strings.HasSuffix(cli.ShortError(errors.New(strings.Repeat("a\n", 1999)+"a")), "a\nand 1000 more lines"))
}

func TestAdviceIsQuotedForTheShell(t *testing.T) {
	const word = "$(echo ran)"
	var cluster v1.ClusterConfiguration
	require.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(
		`{"name": "W", "vms": [{"name": "W", "protection": {"apart": "W", "site": "W"}}]}`, "W", word)), &cluster))
	cluster.QuorumDisk, cluster.PreferredSite = word, word
	var out strings.Builder
	settings := &backup.Settings{Cluster: &cluster, Nodes: map[string]string{word: ""}, Omitted: []string{word}}
	require.NoError(t, backupcmd.WriteSettings(&out, settings, filepath.Join(t.TempDir(), word)))
	require.Contains(t, out.String(), "--anti-affinity '"+word+"'")
	require.NotContains(t, regexp.MustCompile(`'[^'\n]*'`).ReplaceAllString(out.String(), ""), "$")
}
