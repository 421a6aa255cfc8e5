package target

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"ringo/control/outbound"
)

// Config describes a target.
type Config struct {
	// URL is s3://HOST[:PORT]/BUCKET[/PREFIX], the same with s3+http, sftp://USER@HOST[:PORT]/PATH, or the URL of
	// an NFS or SMB share.
	//
	// An SFTP path that begins with /~/ is relative to the user's home.
	URL string
	// Secret is ACCESS-KEY:SECRET-KEY for S3, and a password for SMB. For SFTP it is a password or a private key
	// in PEM format.
	Secret string
	// Region is the bucket's region. It defaults to the region in an AWS host name, or else to us-east-1.
	Region string
	// HostKey is the SFTP server's fingerprint, SHA256:..., or its public key as OpenSSH writes it.
	HostKey string
	// Lock is how long each backup is locked in an S3 bucket.
	Lock     time.Duration
	Outbound outbound.Config
}

const (
	schemeS3    = "s3"
	schemePlain = "s3+http"
	schemeSFTP  = "sftp"
)

// IsURL tells the URL of a target from the path of a directory.
func IsURL(text string) bool { return strings.Contains(text, "://") }

// Check judges all but the secret and the host key. Its errors do not quote the URL, into which a user
// may have put a password.
func (c Config) Check() error {
	if IsShare(c.URL) {
		_, err := c.parseShare()
		return err
	}
	_, err := c.parse()
	return err
}

func (c Config) parse() (*url.URL, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "" || u.Scheme != schemeS3 && u.Scheme != schemePlain && u.Scheme != schemeSFTP {
		return nil, errors.New("the URL is not s3://HOST/BUCKET, s3+http://HOST/BUCKET, sftp://USER@HOST/PATH, nfs://HOST/EXPORT or smb://USER@HOST/SHARE")
	}
	_, password := u.User.Password()
	switch isSFTP := u.Scheme == schemeSFTP; {
	case password || !isSFTP && u.User != nil:
		return nil, errors.New("the URL has credentials; give them as the target's secret")
	case isSFTP && u.User.Username() == "":
		return nil, errors.New("the URL has no user; expected sftp://USER@HOST/PATH")
	case strings.Trim(u.Path, "/") == "":
		return nil, errors.New("the URL has no bucket or path")
	case c.Lock < 0 || isSFTP && c.Lock != 0:
		return nil, errors.New("a lock needs a positive duration and an S3 target")
	}
	return u, nil
}

// Open returns the store of a target. It connects when it is first used.
func Open(c Config) (Store, error) {
	if IsShare(c.URL) {
		return openShare(c)
	}
	u, err := c.parse()
	switch {
	case err != nil:
		return nil, err
	case u.Scheme == schemeSFTP:
		return openSFTP(c, u)
	}
	return openS3(c, u)
}
