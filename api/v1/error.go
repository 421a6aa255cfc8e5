package v1

import "strings"

// Error is the body of every answer that is no success.
type Error struct {
	Status int    `json:"status" doc:"the HTTP status"`
	Asked  string `json:"asked" doc:"what was asked for"`
	Found  string `json:"found" doc:"why it was not done"`
	Do     string `json:"do,omitempty" doc:"what helps"`
	// Problems is a pointer so that Error stays comparable.
	Problems *[]Problem `json:"problems,omitempty" doc:"what found says about a definition, by line and field"`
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
