package secrets

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/event"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/internal/limits"
)

// Manager stores the passwords and keys with which the nodes reach other servers. Users can write them, but only
// the node can read them.
type Manager struct {
	Events *event.Feed
	Table  replicated.Table
	// Users name what needs a secret, such as "backup target nas".
	Users []func(secret string) []string
}

type storedSecret struct {
	v1.Secret
	Value string `json:"value"`
}

// Value returns a secret.
func (s *Manager) Value(name string) (string, error) {
	x, ok := replicated.Decode[storedSecret](s.Table, name)
	if !ok {
		return "", errcode.Conflict.Suggest("there is no secret "+limits.Quote(name), remedy.SetSecret)
	}
	return x.Value, nil
}

// List describes the secrets, by name.
func (s *Manager) List() (all []v1.Secret) {
	for _, name := range slices.Sorted(maps.Keys(s.Table.All())) {
		if x, ok := replicated.Decode[storedSecret](s.Table, name); ok {
			all = append(all, x.Secret)
		}
	}
	return all
}

// Set adds or replaces a secret.
func (s *Manager) Set(ctx context.Context, u users.User, name, value string) (v1.Applied, error) {
	switch {
	case !bundle.IsName(name): // it is not quoted: the user may have mixed up the two
		return v1.Applied{}, errcode.Invalid.New("the name of a secret has 1 to 63 letters, digits, '.', '_' and '-'", "")
	case value == "" || len(value) > v1.MaxSecret:
		return v1.Applied{}, errcode.Invalid.New(fmt.Sprintf("value: it has %d bytes, expected 1 to %d", len(value), v1.MaxSecret), "")
	}
	text, _ := json.Marshal(storedSecret{v1.Secret{Name: name, Changed: time.Now().UTC().Truncate(time.Second), User: u.Name}, value}) // it cannot fail
	warnings, err := s.Table.Set(context.WithoutCancel(ctx), name, text)
	s.Events.Changed("secrets")
	return v1.Applied{Warnings: warnings}, err
}

// Delete removes a secret that is not in use.
func (s *Manager) Delete(ctx context.Context, name string) (v1.Applied, error) {
	if _, ok := s.Table.Get(name); !ok {
		return v1.Applied{}, errcode.NotFound.Suggest("there is no secret "+limits.Quote(name), remedy.ListSecrets)
	}
	var users []string
	for _, needs := range s.Users {
		users = append(users, needs(name)...)
	}
	if len(users) > 0 {
		return v1.Applied{}, errcode.Conflict.New(fmt.Sprintf("the secret %s is in use: %s", name, strings.Join(users, ", ")), "remove that first, or set a new value")
	}
	defer s.Events.Changed("secrets")
	return v1.Applied{Warnings: s.Table.Delete(context.WithoutCancel(ctx), name)}, nil
}
