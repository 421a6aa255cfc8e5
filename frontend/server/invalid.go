package server

import (
	"fmt"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
)

// mostHumaErrors is the number of errors after which huma stops collecting them.
const mostHumaErrors = 100

// invalid is an error that huma has found in what was sent. It names the first few fields.
func invalid(asked string, status int, msg string, errs []error) *v1.Error {
	found, code := []string{msg}, errcode.OfStatus(status)
	for i, err := range errs {
		if i == limits.InvalidFields {
			found = append(found, andMore(len(errs)-i, len(errs) >= mostHumaErrors))
			break
		}
		if d, ok := err.(*huma.ErrorDetail); ok && (d.Message == validation.MsgUnexpectedProperty || d.Message == "unknown query parameter") {
			code = errcode.UnknownField
		}
		if err != nil {
			found = append(found, limits.Cut(brief(err), limits.ProblemText))
		}
	}
	return &v1.Error{Status: status, Code: code, Asked: asked, Found: fault.Text(strings.Join(found, "; ")), Do: "/v1/openapi.json describes what is expected"}
}

func andMore(n int, atLeast bool) string {
	if atLeast {
		return fmt.Sprintf("and at least %d more", n)
	}
	return fmt.Sprintf("and %d more", n)
}

// brief is the text of an error with no more than the ends of a scalar value. huma's own has the
// whole object that a field is missing from. An unknown field's value is left out, since it may be a secret.
func brief(err error) string {
	d, ok := err.(*huma.ErrorDetail)
	if !ok {
		return err.Error()
	}
	where := limits.Cut(d.Location, limits.QuotedText)
	if d.Message == validation.MsgUnexpectedProperty {
		return d.Message + " (" + where + ")"
	}
	switch v := d.Value.(type) {
	case string:
		where += ": " + limits.Cut(v, limits.QuotedText)
	case bool, int, int64, uint64, float64:
		where += fmt.Sprint(": ", v)
	}
	if where == "" {
		return d.Message
	}
	return d.Message + " (" + where + ")"
}

// listCodes adds the error codes to the OpenAPI description.
func listCodes(s *huma.Schema) {
	for _, d := range errcode.All() {
		s.Enum = append(s.Enum, string(d.Code))
		s.Description += fmt.Sprintf("\n- %s (%d): %s", d.Code, d.Status, d.Meaning)
	}
}
