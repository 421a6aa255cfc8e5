package client

import "ringo/api/keys"

// Keys reads what a client needs from a folder: that of keys.Folder, or one that its
// WriteUser has made for another user. Address and Node are left to be filled in.
func Keys(dir string) (c Config, err error) {
	all, err := keys.ReadCredentials(dir)
	if err != nil {
		return c, err
	}
	return ConfigOf(all), nil
}

// ConfigOf is Keys for credentials that were read already.
func ConfigOf(all *keys.Credentials) Config {
	c := Config{Authority: all.Authorities[0], User: all.Users[0]}
	if len(all.Authorities) > 1 || len(all.Users) > 1 || len(all.Revoked) > 0 {
		c.Rotated = &keys.Credentials{Trust: all.Trust, Users: all.Users[1:]}
	}
	return c
}
