package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Settings groups the requests for ringo.yaml.
type Settings struct{ c *Client }

// Settings returns the typed methods for ringo.yaml.
func (c *Client) Settings() Settings { return Settings{c} }

// Get exports ringo.yaml.
func (s Settings) Get(ctx context.Context) (v1.Settings, error) {
	return Get[v1.Settings](ctx, s.c, "/v1/settings")
}

// Check lists what Apply would change.
func (s Settings) Check(ctx context.Context, version, text string) ([]v1.SettingsChange, error) {
	return call[[]v1.SettingsChange](ctx, s.c, http.MethodPost, "/v1/settings/check", version, v1.NewSettings{Text: text})
}

// Apply replaces ringo.yaml.
func (s Settings) Apply(ctx context.Context, version, text string) error {
	_, err := s.Replace(ctx, version, text)
	return err
}

// Replace is like Apply, and returns the new settings with the node's warning.
func (s Settings) Replace(ctx context.Context, version, text string) (v1.Settings, error) {
	return call[v1.Settings](ctx, s.c, http.MethodPut, "/v1/settings", version, v1.NewSettings{Text: text})
}
