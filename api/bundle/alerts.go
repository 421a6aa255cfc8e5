package bundle

import (
	"encoding/json"
	"net/mail"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"ringo/internal/lazyregexp"
)

// Receiver is where alerts go. It has one of Mail, Webhook and Heartbeat.
type Receiver struct {
	Name string

	Mail string // HOST:PORT of an SMTP server
	TLS  MailTLS
	From string
	To   []string
	User string
	// If TokenURL is set, the node logs in with XOAUTH2, and Secret names the
	// OAuth client's secret.
	TokenURL, Client, Scope string

	Webhook  string // a URL; it may have SecretPlaceholder, or be that
	Template string // JSON with placeholders in its strings; "": v1.AlertMessage

	Heartbeat string // as Webhook
	Every     time.Duration

	Severity string // the least that it gets
	Secret   string // a name
	CA       string
	Proxy    string
}

// MailTLS says how a connection to an SMTP server is encrypted.
type MailTLS string

// The ways.
const (
	MailStartTLS MailTLS = "starttls"
	MailImplicit MailTLS = "implicit"
	MailPlain    MailTLS = "none"
)

const (
	// MaxReceivers is the most entries of alerts.
	MaxReceivers = 16
	// SecretPlaceholder stands for a receiver's secret in its URL or its template.
	SecretPlaceholder = "{{secret}}"

	maxRecipients = 16
	maxTemplate   = 4 << 10
	maxURL        = 2 << 10
)

var (
	// eventPlaceholders stand for the fields of a single event.
	eventPlaceholders = []string{"{{id}}", "{{event}}", "{{action}}", "{{kind}}", "{{object}}"}
	placeholders      = slices.Concat([]string{"{{title}}", "{{text}}", "{{severity}}", "{{source}}", SecretPlaceholder}, eventPlaceholders)
	placeholder       = lazyregexp.New(`\{\{[^{}"]*\}\}`)
)

// PerEvent reports whether the receiver gets a separate message for each event.
// It does if its template uses a field of a single event.
func (r Receiver) PerEvent() bool {
	return slices.ContainsFunc(eventPlaceholders, func(p string) bool { return strings.Contains(r.Template, p) })
}

var receiverKeys = []key[Receiver]{
	// Unique in the bundle. Required.
	{"name", func(f field, r *Receiver) { r.Name = f.word(63) }},
	// An SMTP server. The port is 587, 465 or 25, according to `tls`.
	{"mail", func(f field, r *Receiver) {
		const what = "the name or IP address of an SMTP server, such as smtp.example.org or 192.168.1.9:25"
		if s, ok := f.scalar(what); ok {
			if _, ok := hostPort(s, "25"); !ok {
				f.problem(ErrValue, "expected %s", what) // not quoted: it may be a URL with a password
			}
			r.Mail = s
		}
	}},
	// With `starttls`, no mail is sent to a server that does not offer
	// STARTTLS. Default: `starttls`; `implicit` on port 465.
	{"tls", func(f field, r *Receiver) { r.TLS = choice(f, MailStartTLS, MailImplicit, MailPlain) }},
	// The sender. Required with `mail`.
	{"from", func(f field, r *Receiver) { r.From = f.mailAddress() }},
	// The recipients. Required with `mail`.
	{"to", func(f field, r *Receiver) {
		for _, e := range f.words(maxRecipients) {
			r.To = append(r.To, e.mailAddress())
		}
	}},
	// The user on the SMTP server; it needs TLS and `secret`. Default: no login.
	{"user", func(f field, r *Receiver) { r.User = f.loginText("a user name") }},
	// The token endpoint for an OAuth login. `secret` then names the OAuth
	// client's secret. Default: a login by password.
	{"token-url", func(f field, r *Receiver) {
		const what = "a URL that begins with https://, without a user or a password"
		var ok bool
		r.TokenURL, ok = f.scalar(what)
		if u, err := url.Parse(r.TokenURL); ok && (err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || len(r.TokenURL) > maxURL) {
			f.problem(ErrValue, "expected %s", what)
		}
	}},
	// The ID of the OAuth client. Required with `token-url`.
	{"client", func(f field, r *Receiver) { r.Client = f.loginText("the ID of an OAuth client") }},
	// The OAuth scope that the node requests.
	{"scope", func(f field, r *Receiver) { r.Scope = f.loginText("an OAuth scope") }},
	// A URL that gets a POST with JSON. `{{secret}}` stands for a part of the
	// URL, or all of it.
	{"webhook", func(f field, r *Receiver) { r.Webhook = f.receiverURL() }},
	// The webhook's body, at most 4 KiB. Default: Ringo's JSON.
	{"template", func(f field, r *Receiver) { r.Template = f.template() }},
	// A URL that gets a GET while the cluster has quorum. It may contain
	// `{{secret}}`, like `webhook`.
	{"heartbeat", func(f field, r *Receiver) { r.Heartbeat = f.receiverURL() }},
	// The heartbeat's interval. Default: `1m`.
	{"every", func(f field, r *Receiver) { r.Every = f.durationFrom(10*time.Second, 24*time.Hour) }},
	// The lowest severity that the receiver gets. Default: `warning`.
	{"severity", func(f field, r *Receiver) { r.Severity = choice(f, "warning", "critical") }},
	// The name of a secret. It holds the password of `user`, or the value of
	// `{{secret}}`, or else a bearer token.
	{"secret", func(f field, r *Receiver) { r.Secret = f.secretName() }},
	// The CAs of the server. Default: the public CAs.
	{"ca", func(f field, r *Receiver) { r.CA = f.certificates() }},
	// A proxy that takes `CONNECT`.
	{"proxy", func(f field, r *Receiver) { r.Proxy = f.proxy() }},
}

func (f field) receivers(b *Bundle) []Receiver {
	blank := Receiver{Every: time.Minute, Severity: "warning"}
	return unique(f, MaxReceivers, receiverKeys, blank, []string{"name"}, func(r *Receiver) string { return r.Name }, func(e field, r *Receiver, lines map[string]int) {
		e.checkReceiver(r, lines)
		f.d.later = append(f.d.later, func() {
			if b.isBackupSecret(r.Secret) {
				e.refuse(lines, "it names a secret of the backups, which no receiver may get", "secret")
			}
		})
	})
}

func (f field) checkReceiver(r *Receiver, lines map[string]int) {
	mailKeys := []string{"tls", "from", "to", "user", "token-url", "client", "scope"}
	switch {
	case lines["mail"] != 0:
		f.refuse(lines, "a receiver with mail does not have it", "webhook", "heartbeat", "template", "every")
		f.checkMail(r, lines)
	case lines["webhook"] != 0:
		f.refuse(lines, "a webhook does not have it", append(mailKeys, "heartbeat", "every")...)
	case lines["heartbeat"] != 0:
		f.refuse(lines, "a heartbeat does not have it", append(mailKeys, "template", "severity")...)
	default:
		f.problem(ErrMissing, "it needs one of mail, webhook and heartbeat")
	}
	if strings.Contains(r.Webhook+r.Heartbeat+r.Template, SecretPlaceholder) {
		f.require(lines, SecretPlaceholder+" needs it", "secret")
	}
}

// checkMail also fills in the port and the encryption, each by the other.
func (f field) checkMail(r *Receiver, lines map[string]int) {
	f.require(lines, "mail needs it", "from", "to")
	if lines["to"] != 0 && len(r.To) == 0 {
		f.badKey(lines, "to", "expected at least one address")
	}
	if lines["user"] != 0 || lines["secret"] != 0 {
		f.require(lines, "a login needs user and secret", "user", "secret")
	}
	if lines["token-url"] != 0 || lines["client"] != 0 || lines["scope"] != 0 {
		f.require(lines, "a login by OAuth needs token-url, client and user", "token-url", "client", "user")
	}
	r.Mail, _ = hostPort(r.Mail, map[MailTLS]string{"": "587", MailStartTLS: "587", MailImplicit: "465", MailPlain: "25"}[r.TLS])
	switch {
	case r.TLS == MailPlain:
		f.refuse(lines, "it needs TLS, and tls is none", "user", "ca")
	case r.TLS != "":
	case strings.HasSuffix(r.Mail, ":465"):
		r.TLS = MailImplicit
	default:
		r.TLS = MailStartTLS
	}
}

func (f field) loginText(what string) string {
	s := f.text(what)
	if s == "" || len(s) > 255 || strings.ContainsFunc(s, unicode.IsControl) {
		f.problem(ErrValue, "expected %s of 1 to 255 bytes", what)
	}
	return s
}

func (f field) mailAddress() string {
	const what = "a mail address, such as ops@example.org"
	s, ok := f.scalar(what)
	odd := strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
	if a, err := mail.ParseAddress(s); ok && (err != nil || a.Address != s || odd || len(s) > 254) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s
}

// receiverURL quotes nothing, since a URL may be a secret.
func (f field) receiverURL() string {
	const what = `a URL that begins with https:// or http://, or "` + SecretPlaceholder + `" in quotes`
	s, ok := f.scalar(what)
	if !ok || s == SecretPlaceholder {
		return s
	}
	switch u, err := url.Parse(s); {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || len(s) > maxURL:
		f.problem(ErrValue, "expected %s", what)
	case u.User != nil:
		f.problem(ErrValue, "it has a user or a password; put the whole URL into a secret, and write %q here", SecretPlaceholder)
	case strings.Contains(strings.ReplaceAll(s, SecretPlaceholder, ""), "{{"):
		f.problem(ErrValue, "the only placeholder of a URL is %s", SecretPlaceholder)
	}
	return s
}

// template parses the body of a webhook. The template must be valid JSON before
// substitution, so its placeholders are inside strings.
func (f field) template() string {
	const what = `JSON in quotes, with placeholders inside of its strings, such as '{"text": "{{text}}"}'`
	s := f.text(what)
	if s != "" && (len(s) > maxTemplate || !json.Valid([]byte(s))) {
		f.problem(ErrValue, "expected at most %d KiB of %s", maxTemplate>>10, what)
	}
	for _, p := range placeholder.FindAllString(s, -1) {
		if !slices.Contains(placeholders, p) {
			f.problem(ErrValue, "found %s, expected one of %s", quote(p), strings.Join(placeholders, ", "))
			break
		}
	}
	return s
}
