package client

import "ringo/api/keys"

// Keys reads a client's credentials from dir, which is a keys.Folder or a
// folder that keys.Folder.WriteUser made for another user. The caller fills in
// Address and Node.
func Keys(dir string) (c Config, err error) {
	all, err := keys.ReadCredentials(dir)
	if err != nil {
		return c, err
	}
	return ConfigOf(all), nil
}

// ConfigOf returns a Config with the given credentials. The caller fills in
// Address and Node.
func ConfigOf(all *keys.Credentials) Config {
	c := Config{Authority: all.Authorities[0], User: all.Users[0]}
	if len(all.Authorities) > 1 || len(all.Users) > 1 || len(all.Revoked) > 0 {
		c.Rotated = &keys.Credentials{Trust: all.Trust, Users: all.Users[1:]}
	}
	return c
}
