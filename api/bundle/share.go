package bundle

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"unicode"

	"ringo/storage/share"
)

// MaxShares is how many shares a bundle can have.
const MaxShares = 32

// The lengths of the longest URL of a share, and of the longest SHARE/PATH.
const maxShareURL, maxSharedFile = 1024, 1024

// SharePrefix precedes SHARE/PATH wherever the text could also be a volume or a
// URL.
const SharePrefix = "share:"

// Share is an NFS export or an SMB share on a NAS, or a folder of one.
type Share struct {
	Name   string
	URL    string // as it is written
	Secret string // the password of an SMB user
	Site   string // where the NAS stands; "": not stated
	// NoLibrary leaves the share's ISOs and images out of the library, which
	// hides them from users with the role own.
	NoLibrary bool
}

// Share returns the share with the given name, or nil.
func (b *Bundle) Share(name string) *Share {
	if i := slices.IndexFunc(b.Shares, func(s Share) bool { return s.Name == name }); i >= 0 {
		return &b.Shares[i]
	}
	return nil
}

var shareKeys = []key[Share]{
	// Unique among shares and SANs. Required.
	{"name", func(f field, s *Share) { s.Name = f.word(63) }},
	// `nfs://HOST[:PORT]/EXPORT[/FOLDER]`, or `smb://[DOMAIN;]USER@HOST[:PORT]/SHARE[/FOLDER]`. Required.
	{"url", func(f field, s *Share) { s.URL = f.shareURL() }},
	// The password of the SMB user.
	{"secret", func(f field, s *Share) { s.Secret = f.secret(true) }},
	// The site in which the NAS stands, named as in `node.site`.
	{"site", func(f field, s *Share) { s.Site = f.word(maxSite) }},
	// List its ISOs and images in the library, whose ISOs the role `own` may insert. Default: `true`.
	{"library", func(f field, s *Share) { s.NoLibrary = !f.boolean() }},
}

func (f field) shares(b *Bundle) []Share {
	return unique(f, MaxShares, shareKeys, Share{}, []string{"name", "url"}, func(s *Share) string { return s.Name }, func(e field, s *Share, lines map[string]int) {
		switch a, err := share.ParseURL(s.URL); {
		case err != nil: // reported already
		case a.Scheme == share.NFS:
			e.refuse(lines, "NFS has no password; the NAS admits nodes by their addresses", "secret")
		case a.User == "":
			e.refuse(lines, "the URL names no user; write smb://USER@HOST/SHARE", "secret")
		}
		name := s.Name
		f.d.later = append(f.d.later, func() {
			if name != "" && slices.ContainsFunc(b.SANs, func(o SAN) bool { return o.Name == name }) {
				e.refuse(lines, "a SAN has this name", "name")
			}
		})
	})
}

// shareURL reads the URL of a share. Messages never quote it, since it may have a password.
func (f field) shareURL() string {
	s, ok := f.scalar("a URL such as nfs://nas/volume1/isos")
	if !ok {
		return ""
	}
	switch a, err := share.ParseURL(s); {
	case len(s) > maxShareURL:
		f.problem(ErrTooMuch, "found %d bytes, at most %d are allowed", len(s), maxShareURL)
	case err != nil:
		f.problem(ErrValue, "%v", err)
	case a.Scheme == share.SMB && a.Path == "/":
		f.problem(ErrValue, "the URL names no share; write smb://USER@HOST/SHARE")
	default:
		return s
	}
	return ""
}

// CheckSharedFile returns an error unless full is a valid name of a file on a
// share, SHARE/PATH.
func CheckSharedFile(full string) error {
	name, path, _ := strings.Cut(full, "/")
	odd := func(r rune) bool { return unicode.IsControl(r) || r == '\\' }
	if len(full) > maxSharedFile || !IsName(name) || !fs.ValidPath(path) || path == "." || strings.ContainsFunc(path, odd) {
		return errors.New("expected SHARE/PATH, such as nas/iso/debian.iso")
	}
	return nil
}

// CheckSharedISO returns an error unless full is a valid SHARE/PATH that ends
// in .iso.
func CheckSharedISO(full string) error {
	err := CheckSharedFile(full)
	if err == nil && !strings.HasSuffix(strings.ToLower(full), ".iso") {
		return errors.New("expected a file whose name ends in .iso")
	}
	return err
}

// sharedISO reads SHARE/PATH.
func (f field) sharedISO() string {
	s, ok := f.scalar("an ISO on a share, as SHARE/PATH")
	if err := CheckSharedISO(s); ok && err != nil {
		f.problem(ErrValue, "found %s, %v", quote(s), err)
		return ""
	}
	return s
}
