package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/control/outbound"
)

const maxTokenResponse = 64 << 10

// tokenErrors are the codes of RFC 6749, section 5.2. Nothing else of a response is repeated, since it may echo the secret.
var tokenErrors = []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type", "invalid_scope"}

// accessToken gets a token by the client credentials grant (RFC 6749, section 4.4). Mails are rare, so none is kept.
func accessToken(ctx context.Context, route outbound.Config, r bundle.Receiver, secret string) (string, error) {
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {r.Client}, "client_secret": {secret}}
	if r.Scope != "" {
		form.Set("scope", r.Scope)
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, r.TokenURL, strings.NewReader(form.Encode()))
	if err != nil {
		return "", errors.New("token-url is no URL")
	}
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	a, err := exchange(route, q, false)
	if err != nil {
		return "", fmt.Errorf("token-url: %v", err) // %v here and below: these errors must not count as a rejection of the message
	}
	defer a.Body.Close()
	var answer struct {
		Token string `json:"access_token"`
		Error string `json:"error"`
	}
	unreadable := json.NewDecoder(io.LimitReader(a.Body, maxTokenResponse)).Decode(&answer)
	switch err := statusError(a.StatusCode); {
	case err != nil && slices.Contains(tokenErrors, answer.Error):
		return "", fmt.Errorf("token-url: %v: %s", err, answer.Error)
	case err != nil:
		return "", fmt.Errorf("token-url: %v", err)
	case unreadable != nil || answer.Token == "":
		return "", errors.New("token-url: the server's answer has no access token")
	}
	return answer.Token, nil
}
