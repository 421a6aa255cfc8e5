package sshkey

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	data = "AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
	bare = "ssh-ed25519 " + data
	key  = bare + " ann@pc"
)

func TestFilesAsTheyAreSaved(t *testing.T) {
	const rfc4716 = "---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: \"ann\\\r\n@pc\"\r\nx-a: b\r\n" + data + "\r\n---- END SSH2 PUBLIC KEY ----\r\n"
	for text, want := range map[string][]string{
		"\ufeff# mine\r\n" + key + "\r\n":                     {key},
		"ssh-ed25519\t " + data + "\u00a0ann@pc":              {key},
		"> ssh-ed25519\n> " + data + "\n> ann@pc\n":           {key},
		key[:40] + "\n" + key[40:70] + "\n" + key[70:] + "\n": {key},
		`"` + key + `" `:                {key},
		key + key:                       {key, key},
		bare + "\n" + bare:              {bare, bare},
		`from="10.0.0.1",no-pty ` + key: {`from="10.0.0.1",no-pty ` + key},
		rfc4716 + key:                   {key, key},
		"-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEAAAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n-----END PUBLIC KEY-----": {bare},
	} {
		keys, err := Read(text)
		require.NoError(t, err, text)
		require.Equal(t, want, keys, text)
	}
}

func TestDamagedKeys(t *testing.T) {
	for _, line := range []string{key[1:], key[:60], key[:60] + " " + key[60:], "ssh-rsa " + data, data, "ssh-ed25519", bare + "AAAA"} {
		require.Error(t, Check(line), line)
		_, err := Read(bare + "\n" + line + "\n" + key)
		require.ErrorContains(t, err, "line 2: ", line)
	}
	require.ErrorContains(t, Check(key+key), "two keys")
	for text, want := range map[string]string{
		"# none\n": "no key", "PuTTY-User-Key-File-3: ssh-ed25519": "private key", "---- BEGIN SSH2 PUBLIC KEY ----\n" + data: "END line",
	} {
		_, err := Read(text)
		require.ErrorContains(t, err, want)
	}
}

// sshd takes a word before the type for options, and ignores the key if it does not know them.
func TestTextBeforeAKey(t *testing.T) {
	for _, before := range []string{"-", "1.", "Key:", "host.example.com,10.0.0.1", "ann@pc:~$", "from=10.0.0.1", "no-pty,no-such"} {
		require.ErrorContains(t, Check(before+" "+key), "before the key", before)
		_, err := Read(before + " " + key)
		require.ErrorContains(t, err, "before the key", before)
	}
	require.NoError(t, Check(`restrict,pty,No-X11-Forwarding,command="echo \"a, b\"",expiry-time="20300101" `+key))
}
