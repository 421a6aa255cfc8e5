package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
)

var formats = []string{"table", "json", "yaml"}

// Structured reports whether -o asks for JSON or YAML.
func Structured(cmd *cobra.Command) bool { return From(cmd).Output != "table" }

// result replaces the standard output of a command that runs with -o json or -o
// yaml. It collects the lines that the command writes for people. If the
// command shows no data of its own, the result is printed as JSON or YAML.
type result struct {
	Messages []string `json:"messages"`
	Text     string   `json:"text,omitempty"` // a document, such as ringo.yaml

	out     io.Writer
	format  string
	written strings.Builder
	shown   bool
}

func (r *result) Write(p []byte) (int, error) { return r.written.Write(p) }

// Data returns the standard output, for a command that writes JSON itself.
func Data(cmd *cobra.Command) io.Writer {
	if r, ok := cmd.OutOrStdout().(*result); ok {
		r.shown = true
		return r.out
	}
	return cmd.OutOrStdout()
}

// TextOutput marks a command whose output cannot be JSON or YAML, such as a
// console.
func TextOutput(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{"output": "text"}
	return c
}

// formatted wraps run so that its standard output has the format that -o
// selects.
func formatted(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		x := From(cmd)
		if f, ok := cmd.Flag("output").Value.(*outputFile); ok {
			x.Output = cmp.Or(f.format, x.Output)
		}
		if x.waiting != nil && cmd.Annotations["output"] != "text" { // a console has the terminal to itself
			cmd.SetContext(client.WithObserver(cmd.Context(), x.waiting.begin))
		}
		switch {
		case !slices.Contains(formats, x.Output):
			return fmt.Errorf("%w: found the output %q, expected table, json or yaml", ErrUsage, x.Output)
		case !Structured(cmd):
			return run(cmd, args)
		case cmd.Annotations["output"] == "text":
			return fmt.Errorf("%w: this command has no output in %s; leave -o out", ErrUsage, strings.ToUpper(x.Output))
		}
		r := &result{Messages: []string{}, out: cmd.OutOrStdout(), format: x.Output}
		cmd.SetOut(r)
		defer cmd.SetOut(nil)
		err := run(cmd, args)
		if r.shown {
			fmt.Fprint(cmd.ErrOrStderr(), r.written.String())
			return err
		}
		for line := range strings.Lines(r.written.String()) {
			r.Messages = append(r.Messages, strings.TrimSuffix(line, "\n"))
		}
		if err != nil && len(r.Messages) == 0 && r.Text == "" {
			return err
		}
		return cmp.Or(err, Show(cmd, r, nil))
	}
}

// outputFile is the value of -o for a command that writes a file. The values
// json and yaml still select an output format, and are not file names.
type outputFile struct {
	name   *string
	format string
}

// OutputFileFlag makes a command's -o take a file.
func OutputFileFlag(c *cobra.Command, name *string, usage string) {
	c.Flags().VarP(&outputFile{name: name}, "output", "o", usage+"; json and yaml choose the format of the output")
}

func (f *outputFile) Type() string { return "FILE" }

func (f *outputFile) String() string { return *f.name }

func (f *outputFile) Set(text string) error {
	if text == "json" || text == "yaml" {
		f.format = text
	} else {
		*f.name = text
	}
	return nil
}
