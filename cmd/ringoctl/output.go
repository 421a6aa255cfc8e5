package main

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
)

// show prints something as a table for people, or as JSON or YAML for programs.
func (r *remote) show(cmd *cobra.Command, v any, table func(row func(cells ...any))) error {
	out := cmd.OutOrStdout()
	if r.output == "table" {
		return writeTable(out, table)
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if r.output == "yaml" {
		if text, err = toYAML(text); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(out, strings.TrimRight(string(text), "\n"))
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

// writeTable lines up columns. The first row is the head.
func writeTable(out io.Writer, table func(row func(cells ...any))) error {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	table(func(cells ...any) {
		words := make([]string, len(cells))
		for i, c := range cells {
			words[i] = cmp.Or(oneLine(fmt.Sprint(c)), "-")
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

func size(n uint64) string { return human(n) }

// human formats a size with three digits, or four from 1000 to 1023.
func human[T float64 | uint64](n T) string {
	v, units := float64(n), "BKMGT"
	for ; v >= 1023.5 && len(units) > 1; units = units[1:] {
		v /= 1024
	}
	if v >= 100 {
		return fmt.Sprintf("%.0f%c", v, units[0])
	}
	return fmt.Sprintf("%.3g%c", v, units[0])
}

// span formats a duration in whole seconds; a stopped VM has none.
func span(seconds float64) string {
	if seconds == 0 {
		return ""
	}
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
