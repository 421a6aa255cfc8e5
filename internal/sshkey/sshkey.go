package sshkey

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"ringo/internal/lazyregexp"
)

var (
	// keyStart matches a key's type with the start of its data.
	keyStart = lazyregexp.New(`(sk-)?(ssh-(rsa|dss|ed25519)|ecdsa-sha2-nistp\d+)[a-z0-9@.-]* +AAAA`)
	// option matches the key options that sshd(8) knows. sshd ignores a key
	// that has any other option.
	option = lazyregexp.New(`(?is)^(restrict|cert-authority|(no-)?((port|agent|x11)-forwarding|(touch|verify)-required|pty|user-rc)|` +
		`(command|environment|expiry-time|from|permitlisten|permitopen|principals|tunnel)=".*")$`)
	// pasted removes the line endings and special characters that mail
	// programs, web pages and other systems put into a text.
	pasted = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\t", " ", "\u00a0", " ", "\ufeff", "", "\u200b", "", "\x1a", "")
)

// Check returns an error unless sshd would accept line, in authorized_keys, as
// exactly one key.
func Check(line string) error {
	key, comment, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err == nil { // the library is less strict about the type than sshd
		fields := strings.Fields(line)
		i := slices.Index(fields, key.Type())
		if i < 0 || i+1 == len(fields) || !strings.HasPrefix(fields[i+1], "AAAA") {
			return fmt.Errorf("the key is damaged: its data is of the type %s, which does not stand before it", key.Type())
		}
	}
	switch {
	case err != nil:
		return errors.New("the key is incomplete or damaged; copy the whole line of its .pub file, such as ssh-ed25519 AAAA... ann@pc")
	case slices.ContainsFunc(options, func(o string) bool { return !option.MatchString(o) }):
		return errors.New(`the text before the key is not a list of options that sshd knows, such as from="10.0.0.1",no-pty; remove it`)
	case keyStart.MatchString(comment):
		return errors.New("the line has two keys; give each a line of its own")
	}
	return nil
}

// Read returns the public keys in a UTF-8 text as lines of authorized_keys. It
// accepts such lines, even if they are wrapped, joined or quoted. It also
// accepts the format of RFC 4716, and public keys in PEM. Errors never quote
// the text.
func Read(text string) (keys []string, err error) {
	if strings.Contains(text, "PRIVATE KEY") || strings.Contains(text, "PuTTY-User-Key-File") {
		return nil, errors.New("it is a private key; give the public one, whose name ends in .pub")
	}
	lines := strings.Split(pasted.Replace(strings.ToValidUTF8(text, "?")), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(strings.TrimLeft(lines[i], "> "))
	}
	for i := 0; i < len(lines); {
		if lines[i] == "" || lines[i][0] == '#' {
			i++
			continue
		}
		read := readLines
		if strings.HasPrefix(lines[i], "----") {
			read = readBlock
		}
		found, used, err := read(lines[i:])
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		keys, i = append(keys, found...), i+used
	}
	if len(keys) == 0 {
		return nil, errors.New("it has no key")
	}
	return keys, nil
}

// maxWrapped is the most lines over which one key may be wrapped.
const maxWrapped = 100

// readLines reads the keys that begin on the first line, including their
// continuation lines. used is the number of lines that it has consumed.
func readLines(lines []string) (keys []string, used int, err error) {
	text := lines[0]
	for used = 1; ; used++ {
		more := used < min(len(lines), maxWrapped) && lines[used] != "" && lines[used][0] != '#' && !keyStart.MatchString(lines[used])
		if keys, err = split(text); err == nil {
			if last := &keys[len(keys)-1]; more && len(strings.Fields(*last)) == 2 && strings.Contains(lines[used], "@") && !strings.Contains(lines[used], "AAAA") {
				*last += " " + lines[used] // only the comment was wrapped
				used++
			}
			return keys, used, nil
		}
		if !more {
			return nil, 0, err
		}
		if !strings.Contains(text, " AAAA") {
			text += " "
		}
		text += lines[used]
	}
}

// split separates the keys of files that were joined without a line break.
func split(text string) (keys []string, err error) {
	if n := len(text) - 1; n > 0 && text[0] == text[n] && (text[0] == '"' || text[0] == '\'') {
		text = text[1:n]
	}
	from := 0
	for i, at := range keyStart.FindAllStringIndex(text, -1) {
		if i > 0 {
			keys, from = append(keys, text[from:at[0]]), at[0]
		}
	}
	keys = append(keys, text[from:])
	for i, k := range keys {
		before, after, _ := strings.Cut(strings.TrimSpace(k), " AAAA")
		keys[i] = strings.TrimSpace(before) + " AAAA" + after
		if err := Check(keys[i]); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// readBlock reads a key between a BEGIN and an END line.
func readBlock(lines []string) (keys []string, used int, err error) {
	end := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(strings.TrimLeft(l, "- "), "END ") })
	if end < 1 || !strings.Contains(lines[0], "PUBLIC KEY") {
		return nil, 0, errors.New("expected a public key from its BEGIN line to its END line")
	}
	var data, comment string
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.Join(lines[1:end], "\n"), "\\\n", ""), "\n") {
		if tag, value, isHeader := strings.Cut(line, ":"); !isHeader {
			data += line
		} else if strings.EqualFold(tag, "Comment") {
			comment = strings.Trim(value, `" `)
		}
	}
	key, err := parseData(data)
	if err != nil {
		return nil, 0, errors.New("the key is incomplete or damaged")
	}
	line := string(bytes.TrimSpace(ssh.MarshalAuthorizedKey(key))) + " " + comment
	return []string{strings.TrimSpace(line)}, end + 1, nil
}

func parseData(text string) (ssh.PublicKey, error) {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	if key, err := x509.ParsePKIXPublicKey(data); err == nil {
		return ssh.NewPublicKey(key)
	}
	if key, err := x509.ParsePKCS1PublicKey(data); err == nil {
		return ssh.NewPublicKey(key)
	}
	return ssh.ParsePublicKey(data)
}
