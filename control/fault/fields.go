package fault

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/log"
)

// Fields makes the error for a request with wrong fields.
func Fields(all ...v1.Problem) error {
	return errcode.Invalid.Wrap(&fieldErrors{shown(all)}, "")
}

// fieldErrors is the cause in an error of Fields.
type fieldErrors struct{ problems []v1.Problem }

// Error returns one line for each problem.
func (f *fieldErrors) Error() string {
	var lines []string
	for _, p := range f.problems {
		lines = append(lines, p.String())
	}
	return limits.Cut(strings.Join(lines, "\n"), limits.ErrorText)
}

// shown makes problems fit for an answer: each is printable and short. Beyond limits.Problems, a last one
// counts the rest.
func shown(all []v1.Problem) []v1.Problem {
	if len(all) > limits.Problems+1 {
		all = append(all[:limits.Problems:limits.Problems], v1.Problem{Message: fmt.Sprintf("%d further problems are not shown", len(all)-limits.Problems)})
	}
	for i, p := range all {
		all[i].Field = log.Printable(limits.Cut(p.Field, limits.QuotedText))
		all[i].Message = log.Printable(limits.Cut(p.Message, limits.ProblemText))
		all[i].Fact = log.Printable(limits.Cut(p.Fact, limits.ProblemText))
		all[i].Remedy = shortened(p.Remedy)
	}
	return all
}

// Field makes the error for a request with one wrong field.
func Field(name, format string, args ...any) error {
	return Fields(v1.Problem{Field: name, Message: advice.Sprintf(format, args...)})
}

// FieldWithRemedy is like Field, and suggests a remedy.
func FieldWithRemedy(name string, r errcode.Remedy, format string, args ...any) error {
	message := advice.Compose(fmt.Sprintf(format, args...), r)
	return Fields(v1.Problem{Field: name, Message: message.Text, Advice: message.Advice})
}

// InText turns bundle.Problems in a text that the user has sent into wrong fields, with their lines.
// It returns any other error unchanged.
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

// WithoutLines removes the line numbers from an error of Fields, because they refer to a text that the user has
// not written. If field is not nil, it translates each key into a field of the request. Any other error is
// returned unchanged.
func WithoutLines(err error, field func(key string) string) error {
	var all []v1.Problem
	if answer, ok := errors.AsType[*v1.Error](err); ok && answer.Problems != nil {
		all = slices.Clone(*answer.Problems)
	} else if fields, ok := errors.AsType[*fieldErrors](err); ok {
		all = slices.Clone(fields.problems)
	} else {
		return err
	}
	for i := range all {
		all[i].Line = 0
		if field != nil {
			all[i].Field = field(all[i].Field)
		}
	}
	return Fields(all...)
}
