package v1

import "strings"

// Error is the body of every answer that is no success.
type Error struct {
	Status int    `json:"status" doc:"the HTTP status"`
	Asked  string `json:"asked" doc:"the operation that failed"`
	Found  string `json:"found" doc:"the reason for the failure"`
	Do     string `json:"do,omitempty" doc:"the suggested remedy"`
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

// GetStatus is the HTTP status.
func (e *Error) GetStatus() int { return e.Status }
