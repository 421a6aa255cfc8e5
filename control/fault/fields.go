package fault

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/node/log"
)

// Fields makes the error for a request with wrong fields.
func Fields(all ...v1.Problem) error {
	var lines []string
	for i := range all {
		all[i].Field, all[i].Message = log.Printable(all[i].Field), log.Printable(all[i].Message)
		lines = append(lines, all[i].String())
	}
	return &v1.Error{Status: Invalid, Found: strings.Join(lines, "\n"), Problems: &all}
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
		all = append(all, v1.Problem{Line: p.Line, Field: log.Printable(p.Key), Message: log.Printable(fmt.Sprintf("%v: %s", p.Err, p.Msg))})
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
		if all[i].Line = 0; field != nil {
			all[i].Field = field(all[i].Field)
		}
	}
	return Fields(all...)
}
