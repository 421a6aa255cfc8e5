package keys

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"ringo/internal/limits"
)

// Credentials are what a client reads from a key folder, or from a folder that was exported for a user.
// During a CA rotation AuthorityFile and UserFile have a second entry, which earlier versions skip.
type Credentials struct {
	Trust
	Users []*Pair // of one user, by each authority
}

// ReadCredentials reads the credentials in dir.
func ReadCredentials(dir string) (*Credentials, error) {
	c, err := ReadTrust(dir)
	if err != nil {
		return nil, err
	}
	if c.Users, err = readPairs(filepath.Join(dir, UserFile)); err != nil {
		return nil, err
	}
	return c, nil
}

// ReadTrust reads the credentials in dir without Users. A folder for the users
// of an LDAP or OIDC directory has no user certificate.
func ReadTrust(dir string) (*Credentials, error) {
	c := &Credentials{}
	text, err := limits.ReadFile(filepath.Join(dir, AuthorityFile), limits.KeysFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s; make them with: ringoctl init", ErrNone, dir)
	}
	if err != nil {
		return nil, err
	}
	for more := true; more; more = hasCertificate(text) {
		authority, rest, err := DecodeCertificate(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Join(dir, AuthorityFile), err)
		}
		c.Authorities, text = append(c.Authorities, authority), rest
	}
	if text, err = limits.ReadFile(filepath.Join(dir, revokedFile), limits.KeysFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	c.Revoked = strings.Fields(string(text))
	return c, nil
}

func hasCertificate(text []byte) bool {
	return bytes.Contains(text, []byte("-----BEGIN "+pemCertificate))
}

// readPairs reads a file with one pair or more.
func readPairs(file string) (all []*Pair, err error) {
	text, err := limits.ReadFile(file, limits.KeysFile)
	if err != nil {
		return nil, err
	}
	for more := true; more; more = hasCertificate(text) {
		p, err := DecodePair(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, p)
		_, text = pem.Decode(text)
		_, text = pem.Decode(text)
	}
	return all, nil
}

// writeTrust writes AuthorityFile and the list of revoked certificates into a folder.
func (f *Folder) writeTrust(dir string) error {
	t := f.Trust()
	var text []byte
	for _, c := range t.Authorities {
		text = append(text, EncodeCertificate(c)...)
	}
	if err := WriteFile(filepath.Join(dir, AuthorityFile), text, 0o644); err != nil || len(t.Revoked) == 0 {
		return err
	}
	return WriteFile(filepath.Join(dir, revokedFile), []byte(strings.Join(t.Revoked, "\n")+"\n"), 0o644)
}

// writeUserFile writes UserFile into a folder, with a certificate from each
// trusted authority. It reuses the certificates in keep where it can.
func (f *Folder) writeUserFile(dir, name string, ids []string, keep ...*Pair) error {
	var text []byte
	for _, signer := range f.signers() {
		var pair *Pair
		for _, p := range keep {
			if p.Certificate.CheckSignatureFrom(signer.Certificate) == nil {
				pair = p
			}
		}
		var err error
		if pair == nil {
			if pair, err = signer.SignUser(name, ids...); err != nil {
				return err
			}
		}
		one, err := pair.Encode()
		if err != nil {
			return err
		}
		text = append(text, one...)
	}
	return WriteFile(filepath.Join(dir, UserFile), text, 0o600)
}

// RetiredCredentials returns credentials that can reach a node which has missed
// a rotation. They trust every CA that the installation has had, and revoke
// nothing. They include a certificate for the folder's user from each CA.
func (f *Folder) RetiredCredentials() (*Credentials, error) {
	own, err := f.readPair(UserFile)
	if err != nil {
		return nil, err
	}
	c, subject := &Credentials{}, own.Certificate.Subject
	for _, signer := range f.allSigners() {
		user, err := signer.SignUser(subject.CommonName, subject.OrganizationalUnit...)
		if err != nil {
			return nil, err
		}
		c.Authorities, c.Users = append(c.Authorities, signer.Certificate), append(c.Users, user)
	}
	return c, nil
}
