package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
)

// request posts a message to a webhook, or gets the URL of a heartbeat. The response's body is not read.
func request(ctx context.Context, route outbound.Config, r bundle.Receiver, secret string, m v1.AlertMessage) error {
	written, secret := cmp.Or(r.Webhook, r.Heartbeat), strings.TrimSpace(secret)
	method, content := http.MethodGet, []byte(nil)
	if r.Webhook != "" {
		method, content = http.MethodPost, render(r.Template, m, secret)
	}
	q, err := http.NewRequestWithContext(ctx, method, strings.ReplaceAll(written, bundle.SecretPlaceholder, secret), bytes.NewReader(content))
	if err != nil || q.URL.Scheme != "https" && q.URL.Scheme != "http" || q.URL.Hostname() == "" {
		return fmt.Errorf("the secret %s does not give a URL that begins with https:// or http://", r.Secret)
	}
	if content != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	if secret != "" && !strings.Contains(written+r.Template, bundle.SecretPlaceholder) {
		q.Header.Set("Authorization", "Bearer "+secret)
	}
	a, err := exchange(route, q, written == bundle.SecretPlaceholder)
	if err != nil {
		return err
	}
	a.Body.Close()
	return statusError(a.StatusCode)
}

// exchange makes a request on a connection of its own. hidden says that the URL's host is a secret.
func exchange(route outbound.Config, q *http.Request, hidden bool) (*http.Response, error) {
	var connected atomic.Bool
	q = q.WithContext(httptrace.WithClientTrace(q.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}))
	q.Close = true
	q.Header.Set("User-Agent", "Ringo")
	client := route.Client(q.URL)
	defer client.CloseIdleConnections()
	a, err := client.Do(q)
	switch {
	case err == nil:
		return a, nil
	case connected.Load(): // the error may quote a server that echoes the request
		return nil, classified{errors.New("the server gives no valid HTTP response"), ErrServer}
	}
	return nil, connectError(err, q.URL.Hostname(), hidden)
}

func statusError(status int) error {
	switch status / 100 {
	case 2:
		return nil
	case 3:
		return fmt.Errorf("the server answers with a redirect (%d), which is not followed", status)
	}
	err := fmt.Errorf("the server answers %d %s", status, http.StatusText(status))
	switch {
	case slices.Contains(independentOfMessage, status):
		return err
	case status/100 == 4:
		return classified{err, ErrRefused}
	}
	return classified{err, ErrServer}
}

// independentOfMessage lists the HTTP statuses that do not depend on the message, so
// that sending a different one would not help.
var independentOfMessage = []int{
	http.StatusUnauthorized, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusProxyAuthRequired, http.StatusRequestTimeout,
	http.StatusGone, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusServiceUnavailable,
}

// connectError leaves out the URL, and also its host if that is part of the secret.
func connectError(err error, host string, hidden bool) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	text := err.Error()
	if hidden {
		text = strings.ReplaceAll(text, host, "HOST")
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && errors.As(e.Err, new(x509.UnknownAuthorityError)) {
		text += "; give its CA as ca"
	}
	return errors.New(Line(text, maxReply))
}

// render fills in a template. Its placeholders are inside of JSON strings, and values are not searched for more.
func render(template string, m v1.AlertMessage, secret string) []byte {
	if template == "" {
		text, _ := json.Marshal(m) // it cannot fail
		return text
	}
	escape := func(s string) string {
		text, _ := json.Marshal(s)
		return string(text[1 : len(text)-1])
	}
	e, action := m.Events[0], "trigger" // a template that uses these fields gets one event per message
	if e.Event == v1.AlertCleared {
		action = "resolve"
	}
	return []byte(strings.NewReplacer(
		"{{id}}", escape(e.ID), "{{event}}", escape(e.Event), "{{action}}", action, "{{kind}}", escape(e.Kind), "{{object}}", escape(e.Object),
		"{{title}}", escape(m.Title), "{{text}}", escape(m.Text), "{{severity}}", escape(m.Severity), "{{source}}", escape(m.Source),
		bundle.SecretPlaceholder, escape(secret),
	).Replace(template))
}
