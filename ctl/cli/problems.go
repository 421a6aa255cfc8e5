package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// Explain rewrites the problems in a node's error, so that each begins with the
// user's own file or flag. It returns other errors unchanged.
func Explain(err error, where func(v1.Problem) string) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Problems == nil {
		return err
	}
	return &v1.Error{Status: e.Status, Found: listProblems(*e.Problems, where)}
}

func listProblems(all []v1.Problem, where func(v1.Problem) string) string {
	var lines []string
	for _, p := range all {
		lines = append(lines, OneLine(strings.TrimPrefix(where(p)+": "+p.Message, ": ")))
	}
	return strings.Join(lines, "\n")
}

// InFile returns a function that gives a problem's position as compilers do:
// FILE:LINE, followed by the field.
func InFile(name string) func(v1.Problem) string {
	return func(p v1.Problem) string {
		at := name
		if p.Line > 0 {
			at = fmt.Sprintf("%s:%d", name, p.Line)
		}
		return strings.TrimSuffix(at+": "+p.Field, ": ")
	}
}

// LacksRoute reports whether a node is too old for a request.
func LacksRoute(err error) bool {
	return v1.CodeOf(err) == errcode.NoRoute
}

// NeedsUpdate replaces the error of a node that lacks a route by advice to
// update the node. It returns other errors unchanged.
func NeedsUpdate(err error) error {
	if LacksRoute(err) {
		return errors.New("the node runs an earlier version of Ringo, which cannot do this; update it, or use vm create -f, vm edit and vm delete")
	}
	return err
}

// ExplainVersion rewrites the error of a node that does not know a route or a
// field, to say that the node's version is too old.
//
// It is an exception to the rule that no code edits an error's text. The answer of an older node says only that the
// path does not exist, and the command has already embedded that answer in a text that tells what else it has done.
func ExplainVersion(err error) error {
	e, _ := errors.AsType[*v1.Error](err)
	switch {
	case LacksRoute(err):
		return errors.New(strings.Replace(err.Error(), e.Error(), "the node runs an earlier version of Ringo, which cannot do this; update it", 1))
	case v1.CodeOf(err) == errcode.UnknownField:
		return fmt.Errorf("the node runs an earlier version of Ringo, which lacks one of these options; update it, or leave that out: %s", OneLine(e.Found))
	}
	return err
}

// WarnObstacles prints what keeps a VM from starting, and the other cautions about its definition.
func WarnObstacles(cmd *cobra.Command, d v1.Defined, where func(v1.Problem) string) {
	if len(d.Warnings) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s cannot start like this:\n%s\n", d.Name, listProblems(d.Warnings, where))
	}
	for _, p := range d.Cautions {
		Warn(cmd, []string{p.Message})
	}
}
