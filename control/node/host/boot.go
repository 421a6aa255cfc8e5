package host

import (
	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/node/log"
)

func (h *Host) runningImage() *v1.BootImage {
	if h.Node.Slot() == "" {
		return nil
	}
	c := h.Node.RunningImage()
	return &v1.BootImage{Digest: c.Digest, Options: log.Printable(c.Options), OnTrial: h.Node.ImageOnTrial()}
}

func (h *Host) nextImage() *v1.BootImage {
	c := h.Node.NextImage()
	if c == nil {
		return nil
	}
	return &v1.BootImage{Digest: c.Digest, Options: log.Printable(c.Options), OnTrial: true}
}

func (h *Host) security() *v1.NodeSecurity {
	n := h.Node
	s := &v1.NodeSecurity{
		Signatures:   h.Users.Keys().Signatures(),
		Secrets:      v1.SecretsPlain,
		TPM:          n.TPM() != nil,
		ConsoleLogin: n.ConsoleNeedsLogin(),
		Syslog:       n.Config.Node().Syslog != bundle.Syslog{},
	}
	switch {
	case n.IsKeyInClear():
		s.Secrets = v1.SecretsOpen
	case n.SealKey() != nil:
		s.Secrets = v1.SecretsSealed
	}
	return s
}
