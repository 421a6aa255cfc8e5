package certrequest

import (
	_ "embed"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

// goldenRecord has a pending request and an installed certificate, as level 0.5 stores them.
//
//go:embed testdata/own-keys-1.json
var goldenRecord string

type textStore struct{ text string }

func (s *textStore) OwnKeys() string      { return s.text }
func (s *textStore) Level() release.Level { return release.Newest }

func (s *textStore) SetOwnKeys(text string) error {
	s.text = text
	return nil
}

func TestTheStoredKeysKeepTheirFormat(t *testing.T) {
	s := &textStore{goldenRecord}
	m := &Manager{Self: "a", Store: s, Changed: func() {}}
	pending, err := m.Pending()
	require.NoError(t, err)
	require.Equal(t, []string{"next.example.org"}, pending.Hosts)
	require.Equal(t, "a.example.org", m.List()[0].Name)
	require.NoError(t, m.Remove("another"))
	require.Equal(t, goldenRecord, s.text)
}
