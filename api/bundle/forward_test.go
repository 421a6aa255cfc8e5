package bundle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForwardsOfRanges(t *testing.T) {
	for text, want := range map[string]string{
		"udp/5000-5099=pbx":           "udp/5000-5099=pbx:5000-5099",
		"udp/5000-5099=pbx:6000":      "udp/5000-5099=pbx:6000-6099",
		"udp/5000-5099=pbx:6000-6099": "udp/5000-5099=pbx:6000-6099",
		"udp/5000-5000=pbx":           "udp/5000=pbx:5000",
		"udp/5000-5099=pbx:6000-6001": "",
		"udp/5000-5099=pbx:65500":     "",
		"udp/5099-5000=pbx":           "",
		"udp/5000=pbx:6000-6001":      "",
	} {
		f, ok := ParseForward(text)
		require.Equal(t, want != "", ok, text)
		if ok {
			require.Equal(t, want, f.String())
		}
	}
}

func TestAForwardTakesNoPortOnWhichTheNodeListens(t *testing.T) {
	for _, c := range []struct{ roles, forwards, want string }{
		{"guests", "tcp/443=web, tcp/7443=web, udp/7443=web", ""},
		{"management", "tcp/7443=web", ""},
		{"management", "tcp/400-500=web", "uses tcp/443 itself"},
		{"guests, migration", "tcp/443=web", "uses tcp/443 itself"},
		{"guests, heartbeat", "udp/7443=web", "uses udp/7443 itself"},
		{"guests", "udp/9000-10000=web", "own connections come from"},
		{"guests", "udp/5000-5099=web, udp/5099=db", "has two forwards"},
		{"guests", "udp/30000-40000=web", "over 8000 ports"},
	} {
		config := fmt.Sprintf(`networks:
  - {name: wan, uplinks: eth0, addresses: 198.51.100.5/24, roles: [%s]}
  - {name: lab, nat: 192.168.50.0/24, nat-via: wan, forwards: [%s]}
`, c.roles, c.forwards)
		var archive strings.Builder
		err := Make(&archive, []byte(config), nil)
		if c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
	}
}
