package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/frontend/server/servertest"
	"ringo/internal/limits"
)

// Hebrew and Arabic text has directional marks, which YAML writes without quotes.
func TestPrintedYAMLKeepsDirectionalMarks(t *testing.T) {
	const notes = "שרת\u200f web"
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "create", "-f", write(t, "name: a\nmemory: 8M\nkernel: talk\nnotes: "+notes+"\n"))
	for _, args := range [][]string{{"vm", "show", "a", "-o", "yaml"}, {"vm", "set", "a", "--memory", "16M", "--dry-run"}} {
		out := ok(t, args...)
		var vm struct {
			Notes      string
			Definition struct{ Notes string }
		}
		require.NoError(t, yaml.Unmarshal([]byte(out), &vm))
		if got := vm.Notes + vm.Definition.Notes; got != notes {
			t.Errorf("%v: the notes are %+q", args, got)
		}
	}
}

// A cut inside a quoted word could leave the rest of it outside the quotes.
func TestAdviceWithALongNameIsNotCutAfterQuoting(t *testing.T) {
	_, err := vmimport.Make(&vmimport.System{Name: "a", NICs: []vmimport.NIC{{Network: strings.Repeat("'", limits.OVFValue/2) + "$(echo ran)"}}}, vmimport.Options{})
	require.Error(t, err)
	require.True(t, err.Error() == cli.ShortError(err), "it has %d bytes", len(err.Error()))
}
