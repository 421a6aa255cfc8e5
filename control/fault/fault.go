package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/hv/migrate"
	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/log"
)

// Text returns the text of an error as it may be shown and kept: printable, and cut to limits.ErrorText.
func Text(s string) string { return log.Printable(limits.Cut(s, limits.ErrorText)) }

// Describe makes the answer to the request asked, which has failed with err. The answer names no other VMs.
func Describe(asked string, err error) *v1.Error { return describe(asked, err, err.Error()) }

// DescribeFully is like Describe, but names other VMs. It is only for a user who sees all of them.
func DescribeFully(asked string, err error) *v1.Error {
	return describe(asked, err, err.Error()+errdefs.OtherVMs(err))
}

func describe(asked string, err error, text string) *v1.Error {
	if answer, ok := errors.AsType[*v1.Error](err); ok {
		return passOn(asked, *answer, errcode.SubjectOf(err))
	}
	coded := classify(err)
	if r, ok := errcode.AttachedRemedy(err); ok {
		coded = &errcode.Error{Code: coded.Code, Remedy: r}
	}
	e := &v1.Error{
		Status:  coded.Code.Status(),
		Code:    coded.Code,
		Asked:   asked,
		Found:   Text(strings.TrimPrefix(text, asked+": ")),
		Do:      log.Printable(limits.Cut(advice.Of(coded), limits.ProblemText)),
		Remedy:  shortened(coded.Remedy),
		Subject: Text(errcode.SubjectOf(err)),
	}
	if fields, ok := errors.AsType[*fieldErrors](err); ok {
		e.Found = fields.Error() // with its line breaks
		e.Problems = new(slices.Clone(fields.problems))
	} else if wrong, _ := errors.AsType[bundle.Problems](err); len(wrong) > 0 && e.Code == errcode.Invalid {
		e.Problems = new(shown(problemsOf(wrong)))
	} else if field, ok := errors.AsType[*errdefs.FieldError](err); ok {
		e.Problems = new(shown([]v1.Problem{{Field: field.Field, Message: advice.Text(field.Err)}}))
	}
	return e
}

// passOn returns an error that is an answer already, such as another node's. It keeps its code and its advice.
// A subject that this node has added goes in front of its text.
func passOn(asked string, e v1.Error, subject string) *v1.Error {
	if subject != "" && subject != e.Subject {
		e.Subject = log.Printable(subject)
		e.Found = e.Subject + ": " + e.Found
	}
	e.Asked = asked
	e.Code = cmp.Or(e.Code, errcode.OfStatus(e.Status))
	e.Found = limits.Cut(e.Found, limits.ErrorText)
	e.Subject = limits.Cut(e.Subject, limits.ErrorText)
	e.Do = limits.Cut(e.Do, limits.ProblemText)
	e.Remedy = shortened(e.Remedy)
	return &e
}

// PrintableAdvice makes advice fit for an answer, as Text does with the text that it accompanies.
func PrintableAdvice(a v1.Advice) v1.Advice {
	return v1.Advice{Fact: Text(a.Fact), Remedy: shortened(a.Remedy)}
}

// shortened bounds the fields of a remedy, which may repeat what a user or another node has sent.
func shortened(r errcode.Remedy) errcode.Remedy {
	short := func(s string) string { return log.Printable(limits.Cut(s, limits.ProblemText)) }
	return errcode.Remedy{Name: short(r.Name), Subject: short(r.Subject), Item: short(r.Item)}
}

// classify returns the code and the advice for an error. The two kinds that list several findings come first,
// since the code of one finding does not speak for the list.
func classify(err error) *errcode.Error {
	if precheck, ok := errors.AsType[migrate.PrecheckError](err); ok {
		if errcode.LacksKey(precheck.Error(), "") {
			return &errcode.Error{Code: errcode.Conflict, Remedy: remedy.RemoveUnknownKey}
		}
		return &errcode.Error{Code: errcode.Conflict, Do: "fix that, or choose another node"}
	}
	if wrong, _ := errors.AsType[bundle.Problems](err); len(wrong) > 0 {
		if wrong[0].Generated {
			return &errcode.Error{Code: errcode.Invalid, Do: "fix the keys that it names; docs/reference/bundle.md has all keys"}
		}
		return &errcode.Error{Code: errcode.Invalid, Do: "fix the lines that it names; docs/reference/bundle.md has all keys"}
	}
	return cmp.Or(errcode.Find(err), &errcode.Error{Code: errcode.Internal, Do: "the node's log may say more"})
}

// HasCode reports whether an error has a code that its caller should keep. The code may be the error's own, or
// come from another node's answer.
func HasCode(err error) bool {
	if e := errcode.Find(err); e != nil && !e.IsFallback() {
		return true
	}
	return v1.CodeOf(err) != ""
}

// Summary returns the text of an error for a log or a list, without the request. It is empty for nil. It omits
// general advice, but keeps an attached remedy, and a remedy that another node has named.
func Summary(err error) string {
	if err == nil {
		return ""
	}
	if answer, ok := errors.AsType[*v1.Error](err); ok {
		if answer.Remedy.Name == "" {
			return Text(answer.Found)
		}
		return Text(advice.Append(answer.Found, answer.Do))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "it does not answer"
	}
	return Text(cmp.Or(advice.Text(err), "it does not answer"))
}

// SummaryWithAdvice is like Summary, but also keeps general advice. It suits a report on several VMs, in which each
// line has its own cause.
func SummaryWithAdvice(err error) string {
	if answer, ok := errors.AsType[*v1.Error](err); ok {
		return Text(advice.Append(answer.Found, answer.Do))
	}
	if _, attached := errcode.AttachedRemedy(err); attached {
		return Summary(err)
	}
	return advice.Append(Summary(err), Text(advice.Find(err)))
}

// NoMemory refuses new work for lack of host memory.
func NoMemory(what string) error {
	text := fmt.Sprintf("%v: the node has none left for %s; running VMs go on", admission.ErrNoMemory, what)
	return errcode.Unavailable.Suggest(text, remedy.FreeHostMemory)
}

// Reserve charges n bytes to an account, or fails with NoMemory.
func Reserve(a *budget.Account, n uint64, what string) error {
	if !a.Take(n) {
		return NoMemory(what)
	}
	return nil
}
