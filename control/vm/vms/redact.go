package vms

import (
	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/config/settings"
)

// guestSecrets are the cloud-init keys that the role view may not read. All three documents can
// hold passwords.
var guestSecrets = []string{"password", "user-data", "meta-data", "network-config"}

// unattendKey is the key of the Windows answer file, which is also hidden as a secret.
const unattendKey = "unattend"

// Redact returns v with the secrets of its guest hidden.
func Redact(v v1.VM) v1.VM {
	hide := func(d v1.Definition) v1.Definition {
		if d.CloudInit != nil {
			c := *d.CloudInit
			for _, s := range []*string{&c.Password, &c.UserData, &c.MetaData, &c.NetworkConfig} {
				if *s != "" {
					*s = bundle.HiddenSecret
				}
			}
			d.CloudInit = &c
		}
		d.Unattend = hidden(d.Unattend)
		return d
	}
	v.Definition = hide(v.Definition)
	if v.Next != nil {
		next := hide(*v.Next)
		v.Next = &next
	}
	return v
}

// RedactSettings is ringo.yaml, or a VM's entry in it, without the secrets of guests.
func RedactSettings(s v1.Settings) (v1.Settings, error) {
	text, err := settings.Redact([]byte(s.Text), "cloud-init", guestSecrets, bundle.HiddenSecret, unattendKey)
	return v1.Settings{Text: string(text), Version: s.Version}, err
}
