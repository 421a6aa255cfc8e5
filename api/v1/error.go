package v1

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"ringo/api/errcode"
)

// StaleHeader marks the answer of a member that could not confirm that its copy of the cluster state is current.
const StaleHeader = "Ringo-Stale"

// MissingHeader names the members or backup targets that did not answer, and
// that a list therefore omits.
const MissingHeader = "Ringo-Missing"

// Error is the body of every answer that is no success.
type Error struct {
	Status int          `json:"status" doc:"the HTTP status"`
	Code   errcode.Code `json:"code,omitempty" doc:"the kind of the error, for programs; later versions may add codes"`
	Asked  string       `json:"asked" doc:"the operation that failed"`
	Found  string       `json:"found" doc:"the reason for the failure"`
	Do     string       `json:"do,omitempty" doc:"the suggested remedy, in the terms of ringoctl"`
	// Remedy is zero if Do suits every front end.
	Remedy errcode.Remedy `json:"remedy,omitzero" required:"false" doc:"the same remedy by name, for a client that has its own words for it"`
	// Subject is the object that the error concerns. A node that passes the
	// error on uses it to avoid naming that object twice.
	Subject string `json:"subject,omitempty" doc:"the object that the error concerns, which found names too"`
	// Problems is a pointer so that Error stays comparable.
	Problems *[]Problem `json:"problems,omitempty" doc:"the faults of a definition, by line and field"`
}

// Error returns all of it in one line or two.
func (e *Error) Error() string {
	text := strings.TrimPrefix(e.Asked+": "+e.Found, ": ")
	if e.Do != "" {
		text += "\n" + e.Do
	}
	return text
}

// Advise sets advice that suits every front end, and removes the named remedy.
func (e *Error) Advise(do string) {
	e.Do = do
	e.Remedy = errcode.Remedy{}
}

// GetStatus is the HTTP status.
func (e *Error) GetStatus() int { return e.Status }

// UnmarshalJSON decodes an error. Nodes of release 0.3 or earlier send no code,
// so it derives one from their status and text.
func (e *Error) UnmarshalJSON(text []byte) error {
	type plain Error
	err := json.Unmarshal(text, (*plain)(e))
	if e.Code == "" {
		e.Code = errcode.OfReleased(e.Status, e.Found)
	}
	return err
}

// CodeOf returns the code of the first Error in err's chain, or "" if there is
// none.
func CodeOf(err error) errcode.Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return cmp.Or(e.Code, errcode.OfReleased(e.Status, e.Found))
	}
	return ""
}
