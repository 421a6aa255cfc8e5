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
	// Directory has all users, if Users cannot say everything about them.
	Directory []User `json:"directory,omitempty"`
	Addresses []User `json:"address-users,omitempty"` // see addressUsers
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
	f.users.Users = append(f.users.Users, r.Addresses...)
	return nil
}

func (f *Folder) saveUsers(d Directory) error {
	text, err := json.MarshalIndent(usersRecord{Secret: f.secret, Users: d.forEarlierVersions(), Directory: d.newUsers(), Addresses: d.addressUsers()}, "", "  ")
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

// Changes are what nodes have to merge to know the folder's users.
func (f *Folder) Changes() Directory {
	return Directory{Users: slices.DeleteFunc(slices.Clone(f.users.Users), func(u User) bool { return !u.isChange() })}
}

// Merge takes over the changes of users that a node knows.
func (f *Folder) Merge(d Directory) error {
	merged := f.users.Merge(Directory{Users: d.Users})
	if reflect.DeepEqual(merged, f.users.Merge(Directory{})) {
		return nil
	}
	return f.saveUsers(merged)
}

// AddUser adds a user, who may be limited to the VMs with some tags, and gives the password.
func (f *Folder) AddUser(name, role string, tags ...string) (password string, err error) {
	return f.Add(v1.NewUser{Name: name, Role: role, Tags: v1.NamesOf(tags...)})
}

// Add adds a user, and gives the password if it was generated.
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

// renewOwn keeps this folder's own certificate valid if its user was added again. The new one
// has the earlier IDs too, for the nodes that have not heard of that.
func (f *Folder) renewOwn(u *User) error {
	own, err := f.readPair(UserFile)
	if err != nil || own.Certificate.Subject.CommonName != u.Name {
		return nil // there is none of this user
	}
	return f.writeUserFile(f.Path, u.Name, append(own.Certificate.Subject.OrganizationalUnit, u.ID))
}

// ChangeUser has a function change a user by the methods of User.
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

// NewPassword gives a user another password, which ends the user's tokens.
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

// WriteUser puts what a user needs for ringoctl into a folder, which may be this one.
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

// WriteAuthority puts into a folder what a client needs to recognize the nodes. None of it is secret.
func (f *Folder) WriteAuthority(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return f.writeTrust(dir)
}
