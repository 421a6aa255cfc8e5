package server

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/config/settings"
)

// guestSecrets are the keys of cloud-init that the role view does not read. All three
// documents can hold passwords.
var guestSecrets = []string{"password", "user-data", "meta-data", "network-config"}

// readsSecrets tells whether who asks may read guestSecrets.
func readsSecrets(ctx context.Context) bool { return keys.Allows(whoIs(ctx).role, v1.RoleOperate) }

// redacted is a VM without guestSecrets.
func redacted(v v1.VM) v1.VM {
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
		return d
	}
	v.Definition = hide(v.Definition)
	if v.Next != nil {
		next := hide(*v.Next)
		v.Next = &next
	}
	return v
}

// visible is a VM as who asks may see it.
func visible(ctx context.Context, v v1.VM) v1.VM {
	if readsSecrets(ctx) {
		return v
	}
	return redacted(v)
}

// visibleText is ringo.yaml, or a VM's entry in it, as who asks may see it.
func visibleText(ctx context.Context, b *body[v1.Settings]) (*body[v1.Settings], error) {
	if readsSecrets(ctx) {
		return b, nil
	}
	text, err := settings.Redact([]byte(b.Body.Text), "cloud-init", guestSecrets, bundle.HiddenSecret)
	return &body[v1.Settings]{v1.Settings{Text: string(text), Version: b.Body.Version}}, err
}

// keyed turns the hash of something with secrets into a version against which no guess of
// them can be tested.
func (s *Server) keyed(version string) string {
	h := hmac.New(sha256.New, s.cfg.Keys.Secret)
	h.Write([]byte("version " + version))
	return hex.EncodeToString(h.Sum(nil)[:8])
}
