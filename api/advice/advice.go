package advice

import (
	"strings"

	"ringo/api/errcode"
)

// Of returns what an error suggests, or "" if it suggests nothing.
func Of(e *errcode.Error) string {
	if e.Remedy.Name == "" {
		return e.Do
	}
	return For(e.Remedy)
}

// For returns the words for a remedy.
func For(r errcode.Remedy) string {
	words := commandLine[errcode.Remedy{Name: r.Name}]
	return strings.NewReplacer("{subject}", r.Subject, "{item}", r.Item).Replace(words)
}
