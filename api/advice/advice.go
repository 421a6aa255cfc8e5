package advice

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/shell"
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
	return strings.NewReplacer("{subject}", r.Subject, "{quoted subject}", shell.Quote(r.Subject), "{item}", r.Item).Replace(words)
}

// Find returns the advice for any error, or "". An attached remedy takes precedence over the advice that comes with
// the error's code.
func Find(err error) string {
	if r, ok := errcode.AttachedRemedy(err); ok {
		return For(r)
	}
	if coded := errcode.Find(err); coded != nil {
		return Of(coded)
	}
	return ""
}

// Append returns a text followed by advice, which may be empty.
func Append(text, advice string) string {
	if advice == "" {
		return text
	}
	return text + "; " + advice
}

// Compose joins a fact and the command line's wording of a remedy. The result also keeps the two apart, for a
// client that has its own wording.
func Compose(fact string, r errcode.Remedy) v1.AdvisedText {
	return v1.AdvisedText{Text: Append(fact, For(r)), Fact: fact, Remedy: r}
}

// Text returns the text of an error, followed by its attached remedy if it has one. In a result of errors.Join, each
// error is followed by its own remedy. Use Text in place of err.Error() where only text travels on.
func Text(err error) string {
	r, ok := errcode.AttachedRemedy(err)
	if !ok {
		return err.Error()
	}
	var lines []string
	for _, part := range joinedErrors(err) {
		lines = append(lines, Text(part))
	}
	if lines != nil {
		return strings.Join(lines, "\n")
	}
	return Append(err.Error(), For(r))
}

// joinedErrors returns the errors that err lists line by line, or nil. An error from fmt.Errorf may wrap several
// errors too, but has a text of its own.
func joinedErrors(err error) []error {
	wrapper, ok := err.(interface{ Unwrap() []error })
	if !ok || err.Error() != errors.Join(wrapper.Unwrap()...).Error() {
		return nil
	}
	return wrapper.Unwrap()
}

// Sprintf formats as fmt.Sprintf does, except that it prints an error with an attached remedy as Text does.
func Sprintf(format string, args ...any) string {
	// go vet checks the callers' formats only because this call passes format and args on unchanged.
	if !slices.ContainsFunc(args, hasRemedy) {
		return fmt.Sprintf(format, args...)
	}
	worded := slices.Clone(args)
	for i, arg := range args {
		if hasRemedy(arg) {
			worded[i] = Text(arg.(error))
		}
	}
	return fmt.Sprintf(format, worded...)
}

// hasRemedy reports whether a value is an error with an attached remedy.
func hasRemedy(value any) bool {
	err, _ := value.(error)
	_, ok := errcode.AttachedRemedy(err)
	return ok
}

// KeepRemedy returns err with the remedy that is attached to cause, if there is one. Use it where a new error repeats
// the text of its cause, but does not wrap it.
func KeepRemedy(err, cause error) error {
	if r, ok := errcode.AttachedRemedy(cause); ok {
		return errcode.WithRemedy(err, r)
	}
	return err
}
