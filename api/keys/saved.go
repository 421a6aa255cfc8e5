package keys

import "slices"

// Saved is the part of a Directory that a backup contains: the users, including
// removed ones, the tokens with their revocations, and the groups and roles.
type Saved struct {
	Users  []User  `json:"users"`
	Tokens []Token `json:"tokens,omitempty"`
	// Secrets is true if the users include their password hashes and TOTP
	// secrets. The stamps of both are always included.
	Secrets bool `json:"secrets,omitempty"`

	Groups      []Group      `json:"groups,omitempty"`
	CustomRoles []CustomRole `json:"roles,omitempty"`
}

// Save makes a copy for a backup.
func (d Directory) Save(secrets bool) Saved {
	s := Saved{Users: slices.Clone(d.Users), Tokens: d.Tokens, Secrets: secrets, Groups: d.Groups, CustomRoles: d.CustomRoles}
	for i := range s.Users {
		if !secrets {
			s.Users[i].Password, s.Users[i].TOTP = "", ""
		}
	}
	return s
}

// OfNodes returns the part that nodes keep, and a key folder does not.
func (s Saved) OfNodes() Directory {
	return Directory{Tokens: s.Tokens, Groups: s.Groups, CustomRoles: s.CustomRoles}
}

// Restore returns the change that a directory must merge to get the saved users
// back. The directory's own later changes stay.
//
// locked lists the users whose latest password or TOTP secret is in neither the
// directory nor the backup. They cannot log in by password until they get a new
// one.
func (d Directory) Restore(s Saved) (change Directory, locked []string, err error) {
	change = s.OfNodes()
	for _, u := range s.Users {
		if !u.Removed {
			if err := u.Check(); err != nil {
				return Directory{}, nil, err
			}
		}
		i := slices.IndexFunc(d.Users, func(o User) bool { return o.Name == u.Name && o.ID == u.ID })
		if !s.Secrets && !u.Removed && (i < 0 || !d.Users[i].Removed) {
			var known User
			if i >= 0 {
				known = d.Users[i]
			}
			saved := u.Changed
			u.Password = known.Password
			u.Changed.Password = known.Changed.Password
			u.TOTP = known.TOTP
			u.Changed.TOTP = known.Changed.TOTP
			if i < 0 || saved.Password > known.Changed.Password || saved.TOTP > known.Changed.TOTP {
				u.Changed.Password, u.Changed.TOTP = max(saved.Password, known.Changed.Password), max(saved.TOTP, known.Changed.TOTP)
				u.SetPassword("")
				if saved.TOTP > known.Changed.TOTP {
					u.SetTOTP("")
				}
				locked = append(locked, u.Name)
			}
		}
		change.Users = append(change.Users, u)
	}
	return change, locked, nil
}

// Restore merges saved users into the folder; see Directory.Restore.
func (f *Folder) Restore(s Saved) (locked []string, err error) {
	change, locked, err := f.users.Restore(s)
	if err != nil {
		return nil, err
	}
	return locked, f.Merge(change)
}

// Save returns a backup of the folder's users with their secrets, and of
// tokens.
func (f *Folder) Save(tokens []Token) Saved {
	return Directory{Users: f.users.Users, Tokens: tokens}.Save(true)
}
