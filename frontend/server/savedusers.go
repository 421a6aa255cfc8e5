package server

import (
	"context"
	"encoding/json"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func savedUsersRoute(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/saved-users", "get-saved-users", "Export users and revocations for a backup, without secrets"),
		func(context.Context, *nothing) (*body[v1.SavedUsers], error) {
			text, err := json.Marshal(c.Users.Keys().Directory.Save(false))
			return bodyOf(v1.SavedUsers{Saved: text}, err)
		})
}
