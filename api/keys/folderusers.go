package keys

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"

	"ringo/api/v1"
	"ringo/internal/limits"
)

// usersRecord is users.json.
type usersRecord struct {
	Secret []byte `json:"secret"`
	Users  []User `json:"users"` // for earlier versions, which drop Directory when they write
	// Directory lists all users. It is set only if Users cannot describe them
	// fully.
	Directory []User `json:"directory,omitempty"`
	Addresses []User `json:"address-users,omitempty"` // see addressUsers
	InGroups  []User `json:"group-users,omitempty"`   // see groupUsers
}

func (f *Folder) readUsers() error {
	text, err := limits.ReadFile(f.file(usersFile), limits.KeysFile)
	if err != nil {
		return err
	}
	var r usersRecord
	if err := json.Unmarshal(text, &r); err != nil {
		return fmt.Errorf("%s: %w", f.file(usersFile), err)
	}
	f.secret, f.users.Users = r.Secret, r.Directory
	if r.Directory == nil {
		f.users.Users = r.Users
	}
	f.users.Users = append(f.users.Users, slices.Concat(r.Addresses, r.InGroups)...)
	return nil
}

func (f *Folder) saveUsers(d Directory) error {
	r := usersRecord{Secret: f.secret, Users: d.forEarlierVersions(), Directory: d.newUsers(), Addresses: d.addressUsers(), InGroups: d.groupUsers()}
	text, err := json.MarshalIndent(r, "", "  ")
	if err == nil {
		err = f.write(usersFile, append(text, '\n'), 0o600)
	}
	if err == nil {
		f.users = d
	}
	return err
}

// Users returns the users that have not been removed.
func (f *Folder) Users() []User { return f.users.Active() }

// Changes returns the changes that a node must merge to know the folder's
// users.
func (f *Folder) Changes() Directory {
	return Directory{Users: slices.DeleteFunc(slices.Clone(f.users.Users), func(u User) bool { return !u.isChange() })}
}

// Merge merges a node's changes of users into the folder.
func (f *Folder) Merge(d Directory) error {
	merged := f.users.Merge(Directory{Users: d.Users})
	if reflect.DeepEqual(merged, f.users.Merge(Directory{})) {
		return nil
	}
	return f.saveUsers(merged)
}

// AddUser adds a user, and returns the generated password. tags limit the user
// to the VMs that have one of them.
func (f *Folder) AddUser(name, role string, tags ...string) (password string, err error) {
	return f.Add(v1.NewUser{Name: name, Role: role, Tags: v1.NamesOf(tags...)})
}

// Add adds a user, and returns the password if it was generated.
func (f *Folder) Add(n v1.NewUser) (password string, err error) {
	password, hash, err := FirstPassword(n.Password)
	if err != nil {
		return "", err
	}
	u, err := UserOf(n, hash)
	if err != nil {
		return "", err
	}
	if f.users.User(n.Name) != nil {
		return "", fmt.Errorf("%w: %s", ErrUserThere, n.Name)
	}
	if err := f.Merge(Directory{Users: []User{u}}); err != nil {
		return "", err
	}
	return password, f.renewOwn(&u)
}

// renewOwn keeps this folder's own certificate valid after its user was added
// again. The new certificate includes the earlier IDs, for nodes that have not
// yet learned of the change.
func (f *Folder) renewOwn(u *User) error {
	own, err := f.readPair(UserFile)
	if err != nil || own.Certificate.Subject.CommonName != u.Name {
		return nil // there is none of this user
	}
	return f.writeUserFile(f.Path, u.Name, append(own.Certificate.Subject.OrganizationalUnit, u.ID))
}

// ChangeUser calls change with a copy of a user, and stores the result. change
// must use the methods of User, which record when each part has changed.
func (f *Folder) ChangeUser(name string, change func(*User)) error {
	old := f.users.User(name)
	if old == nil {
		return fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	u := *old
	change(&u)
	if err := u.Check(); err != nil {
		return err
	}
	next := Directory{Users: []User{u}}
	if u.Login != old.Login && len(f.users.Administrators()) > 0 && len(f.users.Merge(next).Administrators()) == 0 {
		return fmt.Errorf("%s is the only administrator who is neither disabled nor expires", name)
	}
	return f.Merge(next)
}

// NewPassword generates a new password for a user, which invalidates the user's
// tokens.
func (f *Folder) NewPassword(name string) (password string, err error) {
	password, hash := NewPassword()
	return password, f.ChangeUser(name, func(u *User) { u.SetPassword(hash) })
}

// RemoveUser removes a user, with all certificates and tokens.
func (f *Folder) RemoveUser(name string) error {
	if f.users.User(name) == nil {
		return fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	return f.Merge(f.users.Removal(name))
}

// WriteUser writes the files that a user needs for ringoctl into dir, which may
// be this folder.
func (f *Folder) WriteUser(name, dir string) error {
	u := f.users.User(name)
	if u == nil {
		return fmt.Errorf("%w: %s", ErrNoUser, name)
	}
	var ids []string
	if u.ID != "" {
		ids = append(ids, u.ID)
	}
	if err := f.WriteAuthority(dir); err != nil {
		return err
	}
	return f.writeUserFile(dir, name, ids)
}

// WriteAuthority writes the files by which a client verifies the nodes into
// dir. None of them is secret.
func (f *Folder) WriteAuthority(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return f.writeTrust(dir)
}
