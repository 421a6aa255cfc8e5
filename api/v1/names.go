package v1

import (
	"encoding/json"
	"strings"
)

// Names is a list of names without commas. In JSON it is an array of strings. Unlike a slice,
// it leaves the struct that has it comparable.
type Names string

// NamesOf makes a list.
func NamesOf(names ...string) Names { return Names(strings.Join(names, ",")) }

// List gives the names.
func (n Names) List() []string {
	return strings.FieldsFunc(string(n), func(r rune) bool { return r == ',' })
}

// MarshalJSON implements json.Marshaler.
func (n Names) MarshalJSON() ([]byte, error) { return json.Marshal(n.List()) }

// UnmarshalJSON implements json.Unmarshaler.
func (n *Names) UnmarshalJSON(text []byte) error {
	var names []string
	err := json.Unmarshal(text, &names)
	*n = NamesOf(names...)
	return err
}
