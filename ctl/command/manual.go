package command

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"ringo/ctl/cli"
)

// manualCommand prints the manual page, which is made from the commands.
func manualCommand(version string) *cobra.Command {
	return cli.TextOutput(&cobra.Command{Use: "manual", Short: "print the manual page, for man", Args: cli.Exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
		_ = cmd.Flags().MarkHidden("help") // which only the command that runs has
		return writeManual(cmd.OutOrStdout(), cmd.Root(), version)
	}})
}

// generalSections are the manual's sections that are not about single commands.
const generalSections = `.SH EXIT STATUS
0 success, 1 failure, 2 invalid arguments, 3 node unreachable, 4 permission denied,
5 not found, 6 conflict with the current state or with a concurrent change.
.SH ENVIRONMENT
.TP
.B RINGO_CONFIG
folder of the keys, as \-\-config
.TP
.B RINGO_NODE
node to talk to, as \-\-node
.TP
.B RINGO_TOKEN
API token, used instead of a client certificate
.TP
.B EDITOR
editor for definitions
.SH SEE ALSO
The manual begins with ` + docFolder + `/README.md.
`

// writeManual writes the page in the macros of man(7).
func writeManual(w io.Writer, root *cobra.Command, version string) error {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH RINGOCTL 1 \"\" \"Ringo %s\"\n.SH NAME\nringoctl \\- %s\n", Roff(version), Roff(root.Short))
	b.WriteString(".SH SYNOPSIS\n.B ringoctl\n.I command\n[\n.I options\n]\n.SH COMMANDS\n")
	for _, c := range cli.AllCommands(root)[1:] {
		if !c.HasSubCommands() && !c.Hidden && c.Name() != "help" {
			describe(&b, c)
		}
	}
	b.WriteString(".SH OPTIONS OF ALL COMMANDS\n")
	verbatim(&b, root.PersistentFlags().FlagUsages())
	b.WriteString(generalSections)
	_, err := io.WriteString(w, b.String())
	return err
}

// describe writes the part about one command.
func describe(b *strings.Builder, c *cobra.Command) {
	about := c.Short
	if c.Long != "" && !strings.Contains(c.Long, "\n\n") { // what is longer has examples for one system
		about = c.Long
	}
	fmt.Fprintf(b, ".SS \"%s\"\n%s\n", Roff(c.UseLine()), Roff(about))
	verbatim(b, c.NonInheritedFlags().FlagUsages())
	verbatim(b, c.Example)
}

// verbatim writes lines as they are.
func verbatim(b *strings.Builder, text string) {
	if text != "" {
		fmt.Fprintf(b, ".PP\n.nf\n%s\n.fi\n", Roff(strings.TrimRight(text, "\n")))
	}
}

// Roff escapes a text, so that roff takes no part of it for a macro or an
// escape sequence.
func Roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") || strings.HasPrefix(l, "'") {
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
