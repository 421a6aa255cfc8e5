package control

import (
	v1 "ringo/api/v1"
	"ringo/config/cloudinit"
	"ringo/control/fault"
)

// passwordEdits sets cloud-init.password to the hash of a plain password, if one is given.
func passwordEdits(password string) ([]v1.Edit, error) {
	if password == "" {
		return nil, nil
	}
	hash, err := cloudinit.HashPassword(password)
	if err != nil {
		return nil, fault.Field("password", "%v", err)
	}
	return []v1.Edit{setKey("cloud-init.password", hash)}, nil
}
