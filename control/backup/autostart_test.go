package backup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRestoreElsewhereDoesNotAutostart(t *testing.T) {
	b := &Backup{Name: "web", Origin: "a", VM: &VM{Definition: "name: web\nautostart: yes\n"}}
	for site, want := range map[string]string{"a": "name: web\nautostart: yes\n", "b": "name: web\nautostart: false\n"} {
		p, err := NewPlan(b, Target{Name: "web", Site: site})
		require.NoError(t, err)
		require.Equal(t, want, p.Text)
	}
}
