package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/ctl/cli"
	"ringo/ctl/command"
	"ringo/frontend/server/servertest"
)

// lacking has the verbs that a group with a list does not have, since they make no sense there.
var lacking = map[string]string{
	"session": "create set",
	"alert":   "show create set delete", "alert silence": "set", "task": "create set delete", "token": "set",
	"disk": "create set delete", "nic": "create set delete", "driver": "create set delete", "pci": "create delete", "usb": "create set delete", // hardware
	"node": "create delete", "context": "show", "backup": "show",
	"bundle": "show create set delete", "file": "show create set delete",
}

// irreversible are the command lines that ask, beside the deletes.
var irreversible = []string{
	"vm stop", "vm reset", "vm move-disk --erase", "snapshot revert", "backup prune", "backup restore --replace", "replica release", "replica promote", "replica reverse",
	"acme unregister", "node leave", "cluster remove", "cluster shutdown", "key revoke", "disk release", "disk wipe", "pool remove", "pool adopt", "pool add --erase", "pool create --erase",
}

// notCompleted matches the arguments that are new names, values or addresses.
var notCompleted = regexp.MustCompile(` (NEW|POOL/NEW|TO|N|SIZE|PORT|POINT|ADDRESS|HOST|URL|PORTAL|KEY=VALUE|DIRECTORY/USER)$|^(cluster create|cluster prefer-site|backup restore) NAME$|^directory test USER$`)

var exampleLine, shellWord = regexp.MustCompile(`(?m)^  ringoctl ([^#>\n]*)`), regexp.MustCompile(`'[^']*'|"[^"]*"|\S+`)

func pathOf(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), "ringoctl ") }

// lineOf returns a command line with its required arguments. They name objects of the site, or nothing.
func lineOf(c *cobra.Command, s *servertest.Site, flags ...string) []string {
	samples := map[string]string{"VM": "other", "POOL/NAME": "main/data", "SIZE": "2M", "N": "0", "MEMBER": s.Address, "ADDRESS": s.Address}
	if strings.HasPrefix(pathOf(c), "vm ") {
		samples["NAME"] = "other"
	}
	line := strings.Fields(pathOf(c))
	for _, word := range cli.Placeholders(c) {
		if !strings.Contains(c.Use, "["+word) && c.Name() != "init" {
			line = append(line, cmp.Or(samples[word], "x"))
		}
	}
	return append(line, flags...)
}

// TestAllCommands holds each command to the conventions of docs/reference/ringoctl.md.
func TestAllCommands(t *testing.T) {
	root := command.New(t.Context(), "", io.Discard, io.Discard)
	each := func(name string, check func(t *testing.T, c *cobra.Command, s *servertest.Site)) {
		t.Run(name, func(t *testing.T) {
			s := servertest.New(t)
			at(t, s, "ann")
			t.Setenv("RINGO_NODE", s.Name+"="+s.Address)
			t.Setenv("EDITOR", "true")
			ok(t, "volume", "create", "main/data", "1M")
			t.Chdir(t.TempDir())
			for _, c := range cli.AllCommands(root) {
				if !c.Hidden {
					t.Run(pathOf(c), func(t *testing.T) { check(t, c, s) })
				}
			}
		})
	}

	each("examples", func(t *testing.T, c *cobra.Command, _ *servertest.Site) {
		require.Contains(t, c.Example, c.CommandPath(), "add a line to examples.txt")
		require.Contains(t, c.UsageString(), "Examples:\n"+c.Example)
		if c.HasSubCommands() && c != root {
			return // a group only repeats its commands' examples
		}
		for _, m := range exampleLine.FindAllStringSubmatch(c.Example, -1) {
			found, rest, err := command.New(t.Context(), "", io.Discard, io.Discard).Find(shellWord.FindAllString(m[1], -1))
			require.NoError(t, err)
			require.NoError(t, found.ParseFlags(rest), m[0])
			require.NoError(t, found.ValidateArgs(found.Flags().Args()), m[0])
			require.False(t, found.HasSubCommands(), m[0])

		}
	})

	each("suggestions", func(t *testing.T, c *cobra.Command, _ *servertest.Site) {
		words := strings.Fields(pathOf(c))
		if c != root {
			words[len(words)-1] = "9" + c.Name()[1:]
			refusedWith(t, exitUsage, "\n  "+c.CommandPath()+"\n", append(words, "x", "--flag")...)
		}
	})

	each("verbs", func(t *testing.T, c *cobra.Command, _ *servertest.Site) {
		has := func(verb string) bool {
			return slices.ContainsFunc(c.Commands(), func(c *cobra.Command) bool { return c.Name() == verb || c.HasAlias(verb) })
		}
		if has("list") {
			require.Equal(t, lacking[pathOf(c)], strings.Join(slices.DeleteFunc([]string{"show", "create", "set", "delete"}, has), " "))
		}
	})

	each("completion", func(t *testing.T, c *cobra.Command, s *servertest.Site) {
		c.SetContext(root.Context())
		*cli.From(c) = cli.Context{Node: s.Name + "=" + s.Address} // without the flags of the examples
		for i, word := range cli.Placeholders(c) {
			word = strings.TrimSuffix(word, "...")
			names, directive := c.ValidArgsFunction(c, slices.Repeat([]string{"other"}, i), "")
			completes := names != nil || directive == cobra.ShellCompDirectiveDefault
			require.True(t, completes || notCompleted.MatchString(pathOf(c)+" "+word), "%s needs an entry of cli.Names", word)
		}
	})

	each("questions", func(t *testing.T, c *cobra.Command, s *servertest.Site) {
		i := slices.IndexFunc(irreversible, func(line string) bool { return strings.Split(line, " --")[0] == pathOf(c) })
		if i < 0 && c.Name() != "delete" || pathOf(c) == "context delete" || pathOf(c) == "alert silence delete" {
			return
		}
		var flags []string
		if i >= 0 {
			flags = strings.Fields(strings.TrimPrefix(irreversible[i], pathOf(c)))
		}
		require.NotNil(t, c.Flag("yes"))
		if pathOf(c) == "pool delete" { // it asks about a pool that it can delete, which this site lacks
			return
		}
		code, shown := onTerminal(t, "n\n", lineOf(c, s, flags...)...)
		require.Equal(t, exitFailed, code, shown)
		require.Regexp(t, `(?s)\[y/N\].*nothing was changed`, shown)
		_, shown = onTerminal(t, "n\n", lineOf(c, s, append(flags, "--yes")...)...)
		require.NotContains(t, shown, "[y/N]")
	})

	succeeded := 0
	each("json", func(t *testing.T, c *cobra.Command, s *servertest.Site) {
		line := lineOf(c, s, "-o", "json")
		switch pathOf(c) {
		case "node poweroff", "node restart", "vm delete":
			s = servertest.New(t)
			at(t, s, "ann")
			t.Setenv("RINGO_NODE", s.Name+"="+s.Address)
		case "init":
			t.Setenv("RINGO_CONFIG", t.TempDir())
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var out, errOut bytes.Buffer
		var to io.Writer = &out
		if c.Name() == "events" || c.Name() == "top" {
			to = io.MultiWriter(&out, stopper(stop))
		}
		code := run(ctx, line, to, &errOut)
		if code == exitOK {
			succeeded++
			require.NotZero(t, out.Len())
		}
		for d := json.NewDecoder(bytes.NewReader(out.Bytes())); d.More() || strings.TrimSpace(out.String()[d.InputOffset():]) != ""; {
			var value any
			require.NoError(t, d.Decode(&value), out.String())
			require.Contains(t, []reflect.Kind{reflect.Map, reflect.Slice}, reflect.ValueOf(value).Kind(), out.String())
		}
	})
	require.Greater(t, succeeded, 60)
}

// stopper ends a command at its first output.
type stopper func()

func (s stopper) Write(p []byte) (int, error) {
	s()
	return len(p), nil
}

func TestMessagesAndDocumentsAsJSON(t *testing.T) {
	at(t, servertest.New(t), "ann")
	require.JSONEq(t, `{"messages": ["other: changed"]}`, ok(t, "vm", "set", "other", "--notes", "a", "-o", "json"))
	var got struct{ Text, Password string }
	require.NoError(t, json.Unmarshal([]byte(ok(t, "export", "-o", "json")), &got))
	require.Equal(t, ok(t, "export"), got.Text)
	require.Equal(t, got.Text, ok(t, "export", "-o", "yaml"))
	require.NoError(t, json.Unmarshal([]byte(ok(t, "user", "create", "otto", "-o", "json")), &got))
	require.Len(t, got.Password, 23)
	refusedWith(t, exitUsage, "no output in JSON", "vm", "console", "other", "-o", "json")
}

func TestSetKeepsWhatNoFlagNames(t *testing.T) {
	backedUpDemo(t)
	ok(t, "alert", "receiver", "create", "ops", "--mail", "mail.invalid", "--from", "ringo@example.org", "--to", "ann@example.org")
	ok(t, "directory", "create", "sso", "--oidc", "https://id.invalid", "--client", "ringo", "--group", "view=ops")
	for _, c := range []struct{ object, flags, from, to string }{
		{"backup job nightly", "--at 03:30", "02:00", "03:30"},
		{"backup job nightly", "--keep-last 5", `"keep-last": 2`, `"keep-last": 5`},
		{"backup target offsite", "--region north", `-key"`, `-key", "region": "north"`},
		{"alert receiver ops", "--to bob@example.org", "ann@", "bob@"},
		{"directory sso", "--group operate=ops", `"view"`, `"operate"`},
		{"directory sso", "--client other", `"ringo"`, `"other"`},
	} {
		words := strings.Fields(c.object)
		name := words[len(words)-1]
		line := func(verb, rest string) []string {
			return slices.Concat(words[:len(words)-1], []string{verb}, strings.Fields(rest))
		}
		before := ok(t, line("show", name+" -o json")...)
		require.Contains(t, before, c.from)
		ok(t, line("set", name+" "+c.flags)...)
		require.JSONEq(t, strings.Replace(before, c.from, c.to, 1), ok(t, line("show", name+" -o json")...))
		refusedWith(t, exitUsage, "no flag", line("set", name)...)
		refusedWith(t, exitAbsent, "there is no", line("set", "absent "+c.flags)...)
		require.Contains(t, ok(t, slices.Concat([]string{"__complete"}, line("delete", ""), []string{""})...), name+"\n")
	}
	ok(t, "backup", "job", "set", "nightly", "--every", "4h")
	require.Regexp(t, `schedule +every 4h\nkeeps +5 last`, ok(t, "backup", "job", "show", "nightly"))
	again := []string{"nightly", "--target", "offsite", "--every", "1h"}
	refusedWith(t, exitConflict, "backup job set changes it", append([]string{"backup", "job", "create"}, again...)...)
	ok(t, append([]string{"backup", "job", "add"}, again...)...)
	require.Regexp(t, `^demo/\S+\n:`, ok(t, "__complete", "backup", "delete", ""))

	ok(t, "volume", "set", "main/data", "--size", "8M")
	require.Regexp(t, `main/data +8M`, ok(t, "volume", "list"))
	require.Regexp(t, `\nweb +up `, ok(t, "node", "list"))
}
