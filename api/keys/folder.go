package keys

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Files of a Folder. AuthorityFile is the only one that is no secret.
const (
	AuthorityFile = "authority.pem" // for browsers and for ringoctl to know the nodes by
	UserFile      = "user.pem"      // certificate and key by which ringoctl comes in
	signerFile    = "signer.pem"    // the authority with its key
	usersFile     = "users.json"
	nodesFolder   = "nodes"
)

var (
	// ErrNone says that a folder holds no installation.
	ErrNone = errors.New("no keys")
	// ErrThere says that a folder holds an installation already.
	ErrThere = errors.New("there are keys already")
	// ErrNoUser and ErrUserThere are about names.
	ErrNoUser    = errors.New("no such user")
	ErrUserThere = errors.New("there is a user of that name")
)

// Folder is an installation's keys on an administrator's PC.
type Folder struct {
	Path   string
	signer *Pair
	users  users
}

type users struct {
	Secret []byte `json:"secret"`
	Users  []User `json:"users"`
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
	f := &Folder{Path: dir, signer: signer, users: users{Secret: make([]byte, secretSize)}}
	_, _ = rand.Read(f.users.Secret) // it never fails
	if err := f.write(AuthorityFile, EncodeCertificate(signer.Certificate), 0o644); err != nil {
		return nil, err
	}
	if err := f.saveUsers(); err != nil {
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
	text, err := os.ReadFile(f.file(usersFile))
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &f.users); err != nil {
		return nil, fmt.Errorf("%s: %w", f.file(usersFile), err)
	}
	return f, nil
}

// Node gives what a node of that name gets, with a key of its own, which is made the
// first time.
func (f *Folder) Node(name string) (*Node, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	file := filepath.Join(nodesFolder, name+".pem")
	pair, err := f.readPair(file)
	if errors.Is(err, fs.ErrNotExist) {
		if pair, err = f.signer.SignNode(name); err == nil {
			err = f.writePair(file, pair)
		}
	}
	if err != nil {
		return nil, err
	}
	return &Node{Name: name, Authority: f.signer.Certificate, Pair: pair, Secret: f.users.Secret, Users: f.users.Users}, nil
}

// Users are those who may come in.
func (f *Folder) Users() []User { return f.users.Users }

// AddUser lets somebody in, and gives his password.
func (f *Folder) AddUser(name, role string) (password string, err error) {
	password, kept := NewPassword()
	u := User{Name: name, Role: role, Password: kept, ID: rand.Text()}
	if err := u.check(); err != nil {
		return "", err
	}
	if f.index(name) >= 0 {
		return "", fmt.Errorf("%w: %s", ErrUserThere, name)
	}
	f.users.Users = append(f.users.Users, u)
	if err := f.saveUsers(); err != nil {
		return "", err
	}
	return password, f.renewOwn(&u)
}

// renewOwn keeps this folder's own certificate valid if its user was added again. The new one
// has the earlier IDs too, for the nodes that still run with an earlier bundle.
func (f *Folder) renewOwn(u *User) error {
	own, err := f.readPair(UserFile)
	if err != nil || own.Certificate.Subject.CommonName != u.Name {
		return nil // there is none of this user
	}
	own, err = f.signer.SignUser(u.Name, append(own.Certificate.Subject.OrganizationalUnit, u.ID)...)
	if err != nil {
		return err
	}
	return f.writePair(UserFile, own)
}

// NewPassword gives a user another password. His tokens are void then.
func (f *Folder) NewPassword(name string) (password string, err error) {
	i := f.index(name)
	if i < 0 {
		return "", fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	password, f.users.Users[i].Password = NewPassword()
	return password, f.saveUsers()
}

// RemoveUser takes a user away, with his certificates and tokens.
func (f *Folder) RemoveUser(name string) error {
	i := f.index(name)
	if i < 0 {
		return fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	f.users.Users = slices.Delete(f.users.Users, i, i+1)
	return f.saveUsers()
}

func (f *Folder) index(name string) int {
	return slices.IndexFunc(f.users.Users, func(u User) bool { return u.Name == name })
}

// WriteUser puts what a user needs for ringoctl into a folder, which may be this one.
func (f *Folder) WriteUser(name, dir string) error {
	i := f.index(name)
	if i < 0 {
		return fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	var ids []string
	if id := f.users.Users[i].ID; id != "" {
		ids = append(ids, id)
	}
	pair, err := f.signer.SignUser(name, ids...)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	other := &Folder{Path: dir}
	if err := other.write(AuthorityFile, EncodeCertificate(f.signer.Certificate), 0o644); err != nil {
		return err
	}
	return other.writePair(UserFile, pair)
}

func (f *Folder) saveUsers() error {
	text, err := json.MarshalIndent(f.users, "", "  ")
	if err != nil {
		return err
	}
	return f.write(usersFile, append(text, '\n'), 0o600)
}

func (f *Folder) file(name string) string { return filepath.Join(f.Path, name) }

func (f *Folder) readPair(name string) (*Pair, error) {
	text, err := os.ReadFile(f.file(name))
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

// WriteFile replaces a file by way of a temporary one beside it, so that nobody ever
// sees half of it, nor a secret with the mode of an old file.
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
