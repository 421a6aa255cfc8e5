package keys

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"ringo/internal/limits"
)

// Files of a Folder. All are secret except AuthorityFile and revokedFile.
const (
	AuthorityFile = "authority.pem" // the CA by which browsers and ringoctl verify the nodes
	UserFile      = "user.pem"      // certificate and key by which ringoctl comes in
	signerFile    = "signer.pem"    // the authority with its key
	usersFile     = "users.json"
	nodesFolder   = "nodes"
	rotationName  = "rotation.json"
	revokedFile   = "revoked.txt" // a CertificateID on each line
)

var (
	// ErrNone says that a folder holds no installation.
	ErrNone = errors.New("no keys")
	// ErrThere says that a folder holds an installation already.
	ErrThere = errors.New("there are keys already")
	// ErrNoUser and ErrUserThere are the errors for a user name that is
	// unknown, and for one that is taken.
	ErrNoUser    = errors.New("no such user")
	ErrUserThere = errors.New("there is a user of that name")
)

// Folder is an installation's keys on an administrator's PC.
type Folder struct {
	Path   string
	signer *Pair
	secret []byte
	users  Directory

	rotation rotationRecord
}

// Create makes the keys of a new installation, without nodes and users.
func Create(dir string) (*Folder, error) {
	if _, err := os.Stat(filepath.Join(dir, signerFile)); err == nil {
		return nil, fmt.Errorf("%w in %s", ErrThere, dir)
	}
	if err := os.MkdirAll(filepath.Join(dir, nodesFolder), 0o700); err != nil {
		return nil, err
	}
	signer, err := NewAuthority()
	if err != nil {
		return nil, err
	}
	f := &Folder{Path: dir, signer: signer, secret: make([]byte, secretSize)}
	_, _ = rand.Read(f.secret) // it never fails
	if err := f.write(AuthorityFile, EncodeCertificate(signer.Certificate), 0o644); err != nil {
		return nil, err
	}
	if err := f.saveUsers(Directory{}); err != nil {
		return nil, err
	}
	return f, f.writePair(signerFile, signer) // with it the folder is whole
}

// Open reads the keys of an installation.
func Open(dir string) (*Folder, error) {
	f := &Folder{Path: dir}
	var err error
	f.signer, err = f.readPair(signerFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s; make them with: ringoctl init", ErrNone, dir)
	}
	if err != nil {
		return nil, err
	}
	if err := f.readUsers(); err != nil {
		return nil, err
	}
	r, err := f.readRotation()
	if err != nil {
		return nil, err
	}
	f.useRotation(r)
	return f, nil
}

// Authority returns the CA certificate by which clients verify the
// installation's nodes.
func (f *Folder) Authority() *x509.Certificate { return f.signer.Certificate }

// Node returns the keys for the node with the given name. The node's private
// key is created on the first call, and again when a rotation replaces it.
func (f *Folder) Node(name string) (*Node, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	file := nodeFileName(name)
	pair, err := f.readPair(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && f.outdated(pair) {
		if pair, err = f.signer.SignNode(name); err == nil {
			err = f.writePair(file, pair)
		}
	}
	if err != nil {
		return nil, err
	}
	return &Node{Name: name, Authority: f.signer.Certificate, Pair: pair, Secret: f.secret, Directory: f.users, Rotation: f.rotation.forNodes()}, nil
}

func (f *Folder) file(name string) string { return filepath.Join(f.Path, name) }

func (f *Folder) readPair(name string) (*Pair, error) {
	text, err := limits.ReadFile(f.file(name), limits.KeysFile)
	if err != nil {
		return nil, err
	}
	p, err := DecodePair(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.file(name), err)
	}
	return p, nil
}

func (f *Folder) writePair(name string, p *Pair) error {
	text, err := p.Encode()
	if err != nil {
		return err
	}
	return f.write(name, text, 0o600)
}

func (f *Folder) write(name string, data []byte, mode fs.FileMode) error {
	return WriteFile(f.file(name), data, mode)
}

// WriteFile replaces a file atomically, through a temporary file beside it. So
// nobody sees half of the file, and a secret never gets the mode of an old
// file.
func WriteFile(name string, data []byte, mode fs.FileMode) (err error) {
	t, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			os.Remove(t.Name())
		}
	}()
	_, err = t.Write(data)
	if err := cmp.Or(err, t.Chmod(mode), t.Sync(), t.Close()); err != nil {
		return err
	}
	return os.Rename(t.Name(), name)
}
