package client

import (
	"context"
	"encoding/json"

	"ringo/api/keys"
	"ringo/api/v1"
)

// Saved returns the users and the tokens for a backup, without secrets.
func (a Access) Saved(ctx context.Context) (s keys.Saved, err error) {
	x, err := Get[v1.SavedUsers](ctx, a.c, "/v1/saved-users")
	if err == nil {
		err = json.Unmarshal(x.Saved, &s)
	}
	return s, err
}
