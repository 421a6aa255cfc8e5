package tofutest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

const source = "ringo.invalid/ringo/ringo"

// mirror gets the provider as "make dist" packs it.
var mirror string

func TestMain(m *testing.M) {
	var err error
	if mirror, err = os.MkdirTemp("", "ringo-mirror-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(mirror)
	m.Run()
}

var buildProvider = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "run", "-C", "../..", "./cmd/mkdist", "-here", "-provider", "-o", mirror).CombinedOutput()
})

// workspace is a folder with a configuration and its state.
type workspace struct {
	*testing.T
	tofu, dir string
	env       []string
	text      string // of main.tf
}

// needTofu begins every test, and returns the program.
func needTofu(t *testing.T) string {
	tier.Long(t)
	tofu, err := filepath.Abs("../../build/cache/opentofu/bin/tofu")
	require.NoError(t, err)
	if _, err := os.Stat(tofu); err != nil {
		tier.Missing(t, "no OpenTofu; run: scripts/install.sh opentofu")
	}
	out, err := buildProvider()
	require.NoError(t, err, "%s", out)
	return tofu
}

// newWorkspace configures the provider for nodes. The fake guests ignore a shutdown.
func newWorkspace(t *testing.T, tofu string, sites ...*servertest.Site) *workspace {
	w, keys := &workspace{T: t, tofu: tofu, dir: t.TempDir()}, t.TempDir()
	require.NoError(t, sites[0].Keys.WriteUser("ann", keys))
	var nodes []string
	for _, s := range sites {
		nodes = append(nodes, fmt.Sprintf("%q", s.Name+"="+s.Address))
	}
	w.write("tofurc", fmt.Sprintf("provider_installation {\n filesystem_mirror { path = %q }\n}\n", filepath.Join(mirror, "providers")))
	w.write("provider.tf", fmt.Sprintf(`
terraform {
  required_providers {
    ringo = { source = %q }
  }
}
variable "restart" { default = false }
variable "password" {
  default   = "first sesame, open"
  ephemeral = true
}
provider "ringo" {
  config           = %q
  nodes            = [%s]
  shutdown_timeout = 1
  allow_restart    = var.restart
}`, source, keys, strings.Join(nodes, ", ")))
	w.env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+filepath.Join(w.dir, "tofurc"), "TF_CLI_ARGS=-no-color", "TF_INPUT=0", "HOME="+w.dir)
	w.run("init")
	return w
}

func (w *workspace) write(name, text string) {
	require.NoError(w, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600))
}

func (w *workspace) configure(text string) {
	w.text = text
	w.write("main.tf", text)
}

// edit replaces pairs of texts in the configuration.
func (w *workspace) edit(pairs ...string) {
	w.Helper()
	for i := 0; i < len(pairs); i += 2 {
		require.Contains(w, w.text, pairs[i])
		w.configure(strings.Replace(w.text, pairs[i], pairs[i+1], 1))
	}
}

func (w *workspace) try(args ...string) (string, error) {
	c := exec.CommandContext(w.Context(), w.tofu, args...)
	c.Dir, c.Env = w.dir, w.env
	out, err := c.CombinedOutput()
	return string(out), err
}

func (w *workspace) run(args ...string) string {
	w.Helper()
	out, err := w.try(args...)
	require.NoError(w, err, out)
	return out
}

// apply requires a summary such as "1 added, 0 changed, 0 destroyed", and then an empty plan.
func (w *workspace) apply(summary string, args ...string) string {
	w.Helper()
	out := w.run(append([]string{"apply", "-auto-approve"}, args...)...)
	require.Contains(w, out, "Resources: "+summary, out)
	w.requireNoPlan(args...)
	return unwrapped(out)
}

func (w *workspace) requireNoPlan(args ...string) {
	w.Helper()
	w.run(append([]string{"plan", "-detailed-exitcode"}, args...)...)
}

// refuses requires that a command fails with a message after some edits, and takes these back.
func (w *workspace) refuses(command, message string, edits ...string) {
	w.Helper()
	defer w.configure(w.text)
	w.edit(edits...)
	out, err := w.try(strings.Fields(command)...)
	require.Error(w, err, out)
	require.Contains(w, unwrapped(out), message)
}

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

// reimport forgets the state, imports resources by address and ID, and requires an empty plan.
func (w *workspace) reimport(ids map[string]string, args ...string) {
	w.Helper()
	require.NoError(w, os.Remove(filepath.Join(w.dir, "terraform.tfstate")))
	var blocks strings.Builder
	for address, id := range ids {
		fmt.Fprintf(&blocks, "import {\n to = %s\n id = %q\n}\n", address, id)
	}
	w.write("import.tf", blocks.String())
	defer w.write("import.tf", "")
	w.apply(fmt.Sprintf("%d imported, 0 added, 0 changed, 0 destroyed", len(ids)), args...)
}

// nodeOf refreshes the state, and returns the attribute node of a resource.
func (w *workspace) nodeOf(address string) string {
	w.Helper()
	w.run("apply", "-auto-approve", "-refresh-only")
	found := regexp.MustCompile(`\bnode += "(.*)"`).FindStringSubmatch(w.run("state", "show", address))
	require.NotNil(w, found)
	return found[1]
}

func vmOn(t *testing.T, c *client.Client, name string) v1.VM {
	t.Helper()
	v, err := c.VMs().Get(t.Context(), name)
	require.NoError(t, err)
	return v
}
