package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"ringo/api/v1"
	"ringo/frontend/facts"
)

// Show prints v as JSON or YAML if -o asks for that. Otherwise it prints the
// rows that table produces.
func Show(cmd *cobra.Command, v any, table func(row func(cells ...any))) error {
	out := Data(cmd)
	if !Structured(cmd) {
		return WriteTable(out, table)
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if From(cmd).Output == "yaml" {
		if text, err = toYAML(text); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(out, strings.TrimRight(string(text), "\n"))
	return err
}

// Say prints a line for people.
func Say(cmd *cobra.Command, format string, args ...any) error {
	_, err := fmt.Fprintln(cmd.OutOrStdout(), fmt.Sprintf(format, args...))
	return err
}

// toYAML writes JSON as YAML with the same keys in the same order.
func toYAML(text []byte) ([]byte, error) {
	var n yaml.Node
	if err := yaml.Unmarshal(escapeControls(text), &n); err != nil { // to YAML, U+0085 is a line break
		return nil, err
	}
	plainStyle(&n)
	return yaml.Marshal(&n)
}

// plainStyle leaves double quotes only where the text filter will write an escape.
func plainStyle(n *yaml.Node) {
	if string(escapeControls([]byte(n.Value))) == n.Value {
		n.Style = 0
	}
	for _, c := range n.Content {
		plainStyle(c)
	}
}

// WriteTable prints rows in aligned columns. The first row is the header.
func WriteTable(out io.Writer, table func(row func(cells ...any))) error {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	table(func(cells ...any) {
		words := make([]string, len(cells))
		for i, c := range cells {
			words[i] = cmp.Or(OneLine(fmt.Sprint(c)), "-")
		}
		fmt.Fprintln(w, strings.Join(words, "\t"))
	})
	_ = w.Flush() // a strings.Builder takes everything
	for line := range strings.Lines(b.String()) {
		if _, err := fmt.Fprintln(out, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// Size formats a size with three digits, or four from 1000 to 1023.
func Size[T float64 | uint64](n T) string {
	v, units := float64(n), "BKMGT"
	for ; v >= 1023.5 && len(units) > 1; units = units[1:] {
		v /= 1024
	}
	if v >= 100 {
		return fmt.Sprintf("%.0f%c", v, units[0])
	}
	return fmt.Sprintf("%.3g%c", v, units[0])
}

// Span formats a duration in whole seconds. It returns "" for 0, which is a
// stopped VM's uptime.
func Span(seconds float64) string {
	if seconds == 0 {
		return ""
	}
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Note returns a function that prints a line on the standard error, prefixed
// with about.
func Note(cmd *cobra.Command, about string) func(format string, args ...any) {
	return func(format string, args ...any) {
		fmt.Fprintln(cmd.ErrOrStderr(), OneLine(about+": "+fmt.Sprintf(format, args...)))
	}
}

func Warn(cmd *cobra.Command, warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: "+OneLine(w))
	}
}

// Applied returns a function that takes the results of a change request. That
// function prints the warnings, and returns the error.
func Applied(cmd *cobra.Command) func(v1.Applied, error) error {
	return func(done v1.Applied, err error) error {
		Warn(cmd, done.Warnings)
		return err
	}
}

func FactRows(row func(...any)) facts.Writer {
	return facts.Writer{Row: func(label, text string) { row(label, text) }, Size: Size[uint64]}
}

func Commas[T any](list []T) string {
	words := make([]string, len(list))
	for i, x := range list {
		words[i] = fmt.Sprint(x)
	}
	return strings.Join(words, ",")
}

func LocalTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
}

func UpDown(up bool) string {
	if up {
		return "up"
	}
	return "down"
}

// ShowPassword prints a user's generated password.
func ShowPassword(cmd *cobra.Command, user, password string) error {
	defer fmt.Fprintln(cmd.ErrOrStderr(), "The password is shown only now.")
	return Show(cmd, map[string]string{"user": user, "password": password}, func(row func(...any)) {
		row("user", user)
		row("password", password)
	})
}
