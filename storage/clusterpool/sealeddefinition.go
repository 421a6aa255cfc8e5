package clusterpool

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"

	"ringo/storage/clusterpool/slab"
	"ringo/storage/crypt/poolkey"
)

// In the headers of an encrypted volume, a VM's definition is compressed, sealed with the pool's key, and encoded in
// base64. The compression makes up for base64, so that the same definitions fit as in a plain pool.
const definitionPurpose = "definition"

// sealDefinition encrypts a definition for a header. It returns "" if the result does not fit.
func sealDefinition(k *poolkey.Key, text string) string {
	if text == "" {
		return ""
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.HuffmanOnly) // neither the level nor a buffer fails
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	if sealed := base64.StdEncoding.EncodeToString(k.Seal(definitionPurpose, packed.Bytes())); len(sealed) <= slab.MaxSealedDefinition {
		return sealed
	}
	return ""
}

// openDefinition decrypts a definition from a header. It returns "" if that fails, or if k is nil.
func openDefinition(k *poolkey.Key, text string) string {
	if k == nil || text == "" {
		return ""
	}
	sealed, _ := base64.StdEncoding.DecodeString(text)
	packed, err := k.Open(definitionPurpose, sealed)
	if err != nil {
		return ""
	}
	plain, _ := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), slab.MaxDefinition))
	return string(plain)
}

// stored converts a definition to the form in which the volume's headers hold it. A node without the key cannot do
// that, and returns what the headers hold now. The caller holds mu.
func (t *stamper) stored(d Definition) Definition {
	id := t.set.pool.KeyID()
	if id == "" {
		return d
	}
	switch k := t.set.manager.keys.Key(id); {
	case k == nil:
		return t.vm
	case d.Text != "" && d.Text == t.plain(t.vm.Text):
		d.Text = t.vm.Text
	default:
		d.Text = sealDefinition(k, d.Text)
	}
	return d
}

// plain converts a definition from the volume's headers to plaintext. The caller holds mu.
func (t *stamper) plain(text string) string {
	id := t.set.pool.KeyID()
	if id == "" {
		return text
	}
	if t.opened[0] != text || t.opened[1] == "" {
		t.opened = [2]string{text, openDefinition(t.set.manager.keys.Key(id), text)}
	}
	return t.opened[1]
}
