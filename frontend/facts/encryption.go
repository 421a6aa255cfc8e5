package facts

import "ringo/api/v1"

// encryption describes a pool's encryption and its unlock methods.
func (w Writer) encryption(p *v1.PoolDetails) {
	if !p.Encrypted {
		return
	}
	w.row("encryption", map[bool]string{true: "locked", false: "unlocked"}[p.Locked])
	w.row("unlock", "recovery key")
	for _, m := range p.Unlock {
		text := m.Name()
		if m.Thumbprint != "" {
			text += ", thumbprint " + m.Thumbprint
		}
		if m.Warning != "" {
			text += "; " + m.Warning
		}
		w.row("unlock", text)
	}
}
