package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReceiversAreRead(t *testing.T) {
	b, err := withBackups(`
alerts:
  - {name: ops, mail: "smtp.example.org:465", from: a@example.org, to: b@example.org, user: a, secret: smtp, token-url: "https://login.example.org/t", client: app}
  - {name: alive, heartbeat: "https://example.org/{{secret}}", secret: ping, every: 1m30s}
`)
	require.NoError(t, err)
	require.Equal(t, []Receiver{
		{
			Name: "ops", Mail: "smtp.example.org:465", TLS: MailImplicit, From: "a@example.org", To: []string{"b@example.org"}, User: "a", Secret: "smtp",
			TokenURL: "https://login.example.org/t", Client: "app", Every: time.Minute, Severity: "warning",
		},
		{Name: "alive", Heartbeat: "https://example.org/{{secret}}", Secret: "ping", Every: 90 * time.Second, Severity: "warning"},
	}, b.Receivers)
}

func TestReceiversAreChecked(t *testing.T) {
	const mail = "mail: host, from: a@b, to: a@b, "
	for entry, want := range map[string]string{
		"severity: critical":                                  "it needs one of mail",
		mail + "webhook: 'https://h'":                         "does not have it",
		mail + "tls: none, user: a, secret: s":                "it needs TLS",
		mail + "user: a":                                      "a login needs user and secret",
		mail + "user: a, secret: s, client: c":                "a login by OAuth needs",
		mail + "token-url: 'http://h/hunter2'":                "begins with https://",
		`mail: host, from: a@b, to: "a@b\r\nBcc: c@d"`:        "expected a mail address",
		"mail: 'smtp://a:hunter2@h', from: a@b, to: a@b":      "expected the name or IP address",
		"webhook: 'https://a:hunter2@h'":                      "put the whole URL into a secret",
		"webhook: 'ftp://h/hunter2'":                          "expected a URL",
		"webhook: '{{secret}}'":                               "{{secret}} needs it",
		"webhook: 'https://h', template: '[{{text}}]'":        "JSON in quotes",
		`webhook: 'https://h', template: '"{{typo}}"'`:        "expected one of {{title}}",
		"webhook: 'https://h', secret: " + DefaultRecoveryKey: "a secret of the backups",
	} {
		_, err := withBackups("alerts: [{name: x, " + entry + "}]")
		require.ErrorContains(t, err, want, entry)
		require.NotContains(t, err.Error(), "hunter2")
	}
}
