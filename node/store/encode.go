package store

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// encode serializes a record with the texts for Bundle, Node and Tables. The long values do not go through the YAML
// library, which is slow for them: each change of a VM, and each TPM command that changes NV memory, rewrites
// the record.
func (r record) encode(bundle, node, tables []byte) ([]byte, error) {
	const line = 80 // of nvram, without the base64
	texts := len(bundle) + len(node)
	out := make([]byte, 0, int(r.NVRAM.size())+line*len(r.NVRAM)+texts+texts/4+len(tables)+4096)
	if r.PoolSecrets != "" {
		out = append(strconv.AppendQuote(append(out, "pool-secrets: "...), r.PoolSecrets), '\n')
		r.PoolSecrets = ""
	}
	if len(r.NVRAM) > 0 {
		out = append(out, "nvram:\n"...)
	}
	for _, vm := range slices.Sorted(maps.Keys(r.NVRAM)) {
		out = strconv.AppendQuote(append(out, "  "...), vm)
		out = append(append(append(out, `: "`...), r.NVRAM[vm]...), "\"\n"...)
	}
	r.NVRAM = nil
	out, r.Bundle = appendLiteral(out, "bundle", bundle)
	out, r.Node = appendLiteral(out, "node", node)
	out, r.Tables = appendLiteral(out, "tables", tables)
	rest, err := yaml.Dump(r, yaml.WithLineWidth(-1))
	return append(out, rest...), err
}

// appendLiteral appends a key with a text as a literal block scalar (YAML 1.2.2, section 8.1.2). It returns
// a text that such a scalar cannot hold.
func appendLiteral(out []byte, key string, text []byte) (_ []byte, unwritten string) {
	if len(bytes.TrimSpace(text)) == 0 || !fitsLiteral(text) {
		return out, string(text)
	}
	header := ": |2+\n"
	if text[len(text)-1] != '\n' {
		header = ": |2-\n"
	}
	out = append(append(out, key...), header...)
	for line := range bytes.Lines(text) {
		if line[0] != '\n' {
			out = append(out, ' ', ' ')
		}
		out = append(out, line...)
	}
	if out[len(out)-1] != '\n' {
		out = append(out, '\n')
	}
	return out, ""
}

// fitsLiteral reports whether a text has only printable characters, and no line break but \n.
func fitsLiteral(text []byte) bool {
	for i := 0; i < len(text); i++ {
		if c := text[i]; c-' ' <= '~'-' ' || c == '\n' || c == '\t' {
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		if r < 0xA0 || r == 0x2028 || r == 0x2029 || r == 0xFEFF || r >= utf8.RuneError && r <= 0xFFFF {
			return false
		}
		i += size - 1
	}
	return true
}
