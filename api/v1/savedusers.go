package v1

import "encoding/json"

// SavedUsers is the answer of GET /v1/saved-users.
type SavedUsers struct {
	Saved json.RawMessage `json:"saved" doc:"users and tokens without secrets, for ringoctl user import"`
}
