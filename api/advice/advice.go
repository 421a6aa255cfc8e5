package advice

import (
	"strings"

	"ringo/api/errcode"
)

// Of returns the advice of an error in the command line's wording, or "" if the
// error has none.
func Of(e *errcode.Error) string {
	if e.Remedy.Name == "" {
		return e.Do
	}
	return For(e.Remedy)
}

// For returns the command line's wording of a remedy.
func For(r errcode.Remedy) string {
	words := commandLine[errcode.Remedy{Name: r.Name}]
	return strings.NewReplacer("{subject}", r.Subject, "{item}", r.Item).Replace(words)
}
