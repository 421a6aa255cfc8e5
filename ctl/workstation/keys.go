package workstation

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
)

// CreateKeys creates the keys of an installation and its first user, an administrator. It returns
// the user's name and password as text to print.
func CreateKeys(dir, user string) (login string, err error) {
	f, err := keys.Create(dir)
	if err != nil {
		return "", err
	}
	password, err := f.AddUser(user, v1.RoleAdminister)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("user      %s\npassword  %s\n", user, password), f.WriteUser(user, dir)
}

// NodeKeys returns the file with a node's keys, for its bundle.
func NodeKeys(f *keys.Folder, node string) (bundle.File, error) {
	n, err := f.Node(node)
	if err != nil {
		return bundle.File{}, err
	}
	text, err := n.Encode()
	return bundle.File{Name: bundle.KeysName, Data: text}, err
}
