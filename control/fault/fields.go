package fault

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/log"
)

// Fields makes the error for a request with wrong fields.
func Fields(all ...v1.Problem) error {
	all = shown(all)
	var lines []string
	for _, p := range all {
		lines = append(lines, p.String())
	}
	return &v1.Error{Status: Invalid, Code: errcode.Invalid, Found: limits.Cut(strings.Join(lines, "\n"), limits.ErrorText), Problems: &all}
}

// shown returns problems as an answer has them: printable, short, and no more than a text can have,
// with the one that counts the rest.
func shown(all []v1.Problem) []v1.Problem {
	if len(all) > limits.Problems+1 {
		all = append(all[:limits.Problems:limits.Problems], v1.Problem{Message: fmt.Sprintf("%d further problems are not shown", len(all)-limits.Problems)})
	}
	for i, p := range all {
		all[i].Field = log.Printable(limits.Cut(p.Field, limits.QuotedText))
		all[i].Message = log.Printable(limits.Cut(p.Message, limits.ProblemText))
	}
	return all
}

// Field is Fields for one field.
func Field(name, format string, args ...any) error {
	return Fields(v1.Problem{Field: name, Message: fmt.Sprintf(format, args...)})
}

// InText is Fields for bundle.Problems whose lines are those of a user's text. Other errors stay.
func InText(err error) error {
	wrong, ok := errors.AsType[bundle.Problems](err)
	if !ok {
		return err
	}
	return Fields(problemsOf(wrong)...)
}

func problemsOf(wrong bundle.Problems) (all []v1.Problem) {
	for _, p := range wrong {
		all = append(all, v1.Problem{Line: p.Line, Field: p.Key, Message: fmt.Sprintf("%v: %s", p.Err, p.Msg)})
	}
	return all
}

// WithoutLines is for an error of Fields about a text that the user has not written. field, unless
// it is nil, translates keys into the fields of the request. Other errors stay.
func WithoutLines(err error, field func(key string) string) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Problems == nil {
		return err
	}
	all := slices.Clone(*e.Problems)
	for i := range all {
		all[i].Line = 0
		if field != nil {
			all[i].Field = field(all[i].Field)
		}
	}
	return Fields(all...)
}
