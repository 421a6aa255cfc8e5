package download

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// ParseURL parses a URL from a user. Its errors do not quote the URL, which may contain a secret.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(escapeLoose(strings.TrimSpace(text)))
	if err != nil || !isHTTP(u) {
		return nil, errors.New("expected http:// or https:// and a server")
	}
	return u, nil
}

func isHTTP(u *url.URL) bool {
	return (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}

// escapeLoose escapes the bytes that people and servers leave in a URL, but that a request must not have. It changes
// no escape that is there, since a signature may cover it. Like a browser, it leaves more bytes alone in the query.
func escapeLoose(text string) string {
	var b strings.Builder
	inQuery := false
	for i := range len(text) {
		c := text[i]
		inQuery = inQuery || c == '?'
		always := c > '~' || strings.IndexByte(` "<>`, c) >= 0
		beforeQuery := strings.IndexByte("\\^`{|}", c) >= 0 || c == '%' && !isEscape(text[i:])
		if always || beforeQuery && !inQuery {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// isEscape reports whether a text begins with a percent sign and two hexadecimal digits.
func isEscape(text string) bool {
	_, err := url.PathUnescape(text[:min(len(text), 3)])
	return err == nil
}
