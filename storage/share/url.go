package share

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ParseURL reads nfs://HOST[:PORT]/EXPORT[/FOLDER] or smb://[DOMAIN;]USER@HOST[:PORT]/SHARE[/FOLDER]. The path may be
// missing, as for a list of shares. Its errors do not quote the URL, into which a user may have put a password.
//
// People type these URLs, so user and path may have any character as it is, and also escapes such as %20.
func ParseURL(text string) (Address, error) {
	scheme, rest, found := strings.Cut(text, "://")
	a := Address{Scheme: strings.ToLower(scheme)}
	if !found || a.Scheme != NFS && a.Scheme != SMB {
		return Address{}, otherForm(text)
	}
	// Release 0.4 has dropped an empty fragment and an empty query, so a stored URL may end with them.
	rest = strings.TrimSuffix(strings.TrimSuffix(rest, "#"), "?")
	server, folder, _ := strings.Cut(rest, "/")
	at := strings.LastIndex(server, "@")
	user := server[:max(at, 0)]
	a.User, folder = unescape(user), unescape(folder)
	a.Path = path.Clean("/" + folder)
	switch {
	case strings.Contains(user, ":"):
		return Address{}, errors.New("the URL has a password; give it as the secret")
	case a.Scheme == NFS && at >= 0:
		return Address{}, errors.New("NFS has no user; expected nfs://HOST/EXPORT")
	case strings.Contains(rest, "?"):
		return Address{}, errors.New("the URL takes no options after a ?; write a ? in a name as %3F")
	case strings.ContainsFunc(folder+a.User, unicode.IsControl) || slices.Contains(strings.Split(folder, "/"), ".."):
		return Address{}, errors.New("the URL has a control character or .. in it")
	case !utf8.ValidString(user):
		return Address{}, errors.New("the URL's user is not in UTF-8")
	}
	var err error
	if a.Host, a.Port, err = parseServer(server[at+1:]); err != nil {
		return Address{}, err
	}
	return a, nil
}

// unescape decodes the escapes of a text. A text with a percent sign that begins none is taken as it is.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// parseServer reads HOST[:PORT].
func parseServer(text string) (host, port string, err error) {
	u, err := url.Parse("//" + text)
	switch {
	case strings.Contains(text, `\`):
		return "", "", errors.New(`the URL has a \ after its host; write / instead`)
	case err != nil || u.Hostname() == "" || u.Fragment != "":
		return "", "", errors.New("the URL's server is not HOST or HOST:PORT, followed by a /; write an IPv6 address in brackets")
	}
	if number, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || number == 0) {
		return "", "", errors.New("the URL's port is not between 1 and 65535")
	}
	return u.Hostname(), u.Port(), nil
}

// otherForm says how to write a text that does not begin with nfs:// or smb://.
func otherForm(text string) error {
	scheme, rest, _ := strings.Cut(strings.ToLower(text), ":")
	switch {
	case strings.HasPrefix(text, `\\`) || strings.HasPrefix(text, "//"):
		return errors.New("write a Windows path as smb://USER@HOST/SHARE")
	case strings.TrimLeftFunc(text, unicode.IsSpace) != text:
		return errors.New("the URL begins with a space")
	case scheme == NFS || scheme == SMB:
		return errors.New("the URL needs two forward slashes after " + scheme + ":")
	case scheme == "cifs" || scheme == "smb3":
		return errors.New("write smb:// instead of " + scheme + "://")
	case scheme == "nfs3" || scheme == "nfs4":
		return errors.New("write nfs:// instead of " + scheme + "://")
	case strings.Contains(text, ":/") && !strings.HasPrefix(rest, "//"):
		return errors.New("the URL is not nfs://HOST/EXPORT; write the HOST:/EXPORT of a mount command in that form")
	}
	return errors.New("the URL is not nfs://HOST/EXPORT or smb://USER@HOST/SHARE")
}
