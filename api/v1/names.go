package v1

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Names is a list of names that contain no commas. In JSON it is an array of
// strings. Unlike a slice, it keeps the struct that contains it comparable.
type Names string

// NamesOf makes a list.
func NamesOf(names ...string) Names { return Names(strings.Join(names, ",")) }

// List returns the names.
func (n Names) List() []string {
	return strings.FieldsFunc(string(n), func(r rune) bool { return r == ',' })
}

// MarshalJSON implements json.Marshaler.
func (n Names) MarshalJSON() ([]byte, error) { return json.Marshal(n.List()) }

// UnmarshalJSON implements json.Unmarshaler. It refuses a name that List would
// not return unchanged. Dropping such a name would be unsafe: a user whose only
// tag was lost would get access to all VMs.
func (n *Names) UnmarshalJSON(text []byte) error {
	var names []string
	if err := json.Unmarshal(text, &names); err != nil {
		return err
	}
	for _, name := range names {
		if name == "" || strings.Contains(name, ",") {
			return fmt.Errorf("found %.80q in a list of tags or names; none may be empty or have a comma", name)
		}
	}
	*n = NamesOf(names...)
	return nil
}
