package control

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/internal/limits"
	"ringo/node/log"
)

// Secrets are the passwords and keys with which the nodes reach other servers. Users write them, and only
// the node reads them.
type Secrets struct {
	*env
	table replicated.Table
	// needs tell what would fail without a secret, such as "backup target nas".
	needs []func(secret string) []string
}

type storedSecret struct {
	v1.Secret
	Value string `json:"value"`
}

// openTables returns the replicated tables that the node has stored.
func (e *env) openTables() *replicated.Tables {
	store := e.node.Config.Store()
	text, unsealing := store.OpenTables(e.users.Keys())
	t, err := replicated.Open(replicated.Config{Node: e.keys.Name, Storage: store, Members: e.nodesWithTables, Send: e.peers.ExchangeTables}, text)
	if unsealing != nil {
		err = unsealing
	}
	if err != nil {
		e.local.Log.Logf(log.LevelError, "the node has no secrets until another node or a user sets them: %v", err)
	}
	return t
}

// nodesWithTables leaves out the members of earlier versions, which would record each attempt as a refusal.
func (e *env) nodesWithTables() []string {
	names := e.otherNodes()
	if len(names) > 0 {
		_ = e.member.View(func(v agent.View) {
			names = slices.DeleteFunc(names, func(name string) bool {
				m := v.Members[name]
				return m != nil && len(m.Features) > 0 && !slices.Contains(m.Features, state.FeatureBackupJobs) // one that starts has announced none yet
			})
		})
	}
	return names
}

// Value returns a secret.
func (s *Secrets) Value(name string) (string, error) {
	x, ok := replicated.Decode[storedSecret](s.table, name)
	if !ok {
		return "", fault.New(fault.Conflict, "there is no secret "+limits.Quote(name), "set it with ringoctl secret set")
	}
	return x.Value, nil
}

// List describes the secrets, by name.
func (s *Secrets) List() (all []v1.Secret) {
	for _, name := range slices.Sorted(maps.Keys(s.table.All())) {
		if x, ok := replicated.Decode[storedSecret](s.table, name); ok {
			all = append(all, x.Secret)
		}
	}
	return all
}

// Set adds or replaces a secret.
func (s *Secrets) Set(ctx context.Context, u User, name, value string) (v1.Applied, error) {
	switch {
	case !bundle.IsName(name): // it is not quoted: the user may have mixed up the two
		return v1.Applied{}, fault.New(fault.Invalid, "the name of a secret has 1 to 63 letters, digits, '.', '_' and '-'", "")
	case value == "" || len(value) > v1.MaxSecret:
		return v1.Applied{}, fault.New(fault.Invalid, fmt.Sprintf("value: it has %d bytes, expected 1 to %d", len(value), v1.MaxSecret), "")
	}
	text, _ := json.Marshal(storedSecret{v1.Secret{Name: name, Changed: time.Now().UTC().Truncate(time.Second), User: u.Name}, value}) // it cannot fail
	warnings, err := s.table.Set(context.WithoutCancel(ctx), name, text)
	s.local.Events.Changed("secrets")
	return v1.Applied{Warnings: warnings}, err
}

// Delete removes a secret that is not in use.
func (s *Secrets) Delete(ctx context.Context, name string) (v1.Applied, error) {
	if _, ok := s.table.Get(name); !ok {
		return v1.Applied{}, fault.New(fault.NotFound, "there is no secret "+limits.Quote(name), "ringoctl secret list shows them")
	}
	var users []string
	for _, needs := range s.needs {
		users = append(users, needs(name)...)
	}
	if len(users) > 0 {
		return v1.Applied{}, fault.New(fault.Conflict, fmt.Sprintf("the secret %s is in use: %s", name, strings.Join(users, ", ")), "remove that first, or set a new value")
	}
	defer s.local.Events.Changed("secrets")
	return v1.Applied{Warnings: s.table.Delete(context.WithoutCancel(ctx), name)}, nil
}
