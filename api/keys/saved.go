package keys

import "slices"

// Saved is the part of a Directory that a backup has: the users, removed ones too, and the tokens
// with their revocations.
type Saved struct {
	Users  []User  `json:"users"`
	Tokens []Token `json:"tokens,omitempty"`
	// Secrets says that the users have their password hashes and TOTP secrets. Their stamps are
	// there in any case.
	Secrets bool `json:"secrets,omitempty"`
}

// Save makes a copy for a backup.
func (d Directory) Save(secrets bool) Saved {
	s := Saved{Users: slices.Clone(d.Users), Tokens: d.Tokens, Secrets: secrets}
	for i := range s.Users {
		if !secrets {
			s.Users[i].Password, s.Users[i].TOTP = "", ""
		}
	}
	return s
}

// Restore returns what a directory has to merge to get the saved users back. Its own later changes stay.
// locked are the users whose password or TOTP secret neither has as it last was: they cannot log in
// by password until they get a new one.
func (d Directory) Restore(s Saved) (change Directory, locked []string, err error) {
	change.Tokens = s.Tokens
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

// Save is a copy of the folder's users with their secrets, and tokens, for a backup.
func (f *Folder) Save(tokens []Token) Saved {
	return Directory{Users: f.users.Users, Tokens: tokens}.Save(true)
}
