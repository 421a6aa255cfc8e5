package target_test

import (
	"crypto/ed25519"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"ringo/control/backup/target"
	"ringo/control/outbound"
	"ringo/testkit/memnet"
)

func TestWrongSFTPCredentials(t *testing.T) {
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	require.NoError(t, err)
	public := string(ssh.MarshalAuthorizedKey(key.PublicKey()))
	c := target.Config{URL: "sftp://ann@server:9000/backups", Secret: public, HostKey: public}
	_, err = target.Open(c)
	require.ErrorContains(t, err, "the secret is a public key")

	for name, config := range map[string]*ssh.ServerConfig{
		"password": {PasswordCallback: func(ssh.ConnMetadata, []byte) (*ssh.Permissions, error) { return nil, io.EOF }},
		"keyboard-interactive without a prompt": {
			KeyboardInteractiveCallback: func(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) { return nil, io.EOF },
		},
	} {
		t.Run(name, func(t *testing.T) {
			network := &memnet.Network{Window: 256 << 10}
			l := network.Listen("server:9000")
			defer l.Close()
			config.AddHostKey(key)
			go func() {
				if conn, err := l.Accept(); err == nil {
					_, _, _, _ = ssh.NewServerConn(conn, config)
				}
			}()
			c.Secret, c.Outbound = "wrong", outbound.Config{Dial: network.Dial}
			require.ErrorContains(t, operations["get"](t.Context(), open(t, c)), `authentication failed: the server refuses this password or key for the user "ann"`)
		})
	}
}

// OpenSSH answers SSH_FX_FAILURE if a read ends with EIO.
func TestAFileThatTheServerCannotRead(t *testing.T) {
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	require.NoError(t, err)
	network := &memnet.Network{Window: 256 << 10}
	l := network.Listen("server:9000")
	defer l.Close()
	go func() {
		status := 4 // for the read, and then 0 for the close
		if conn, err := l.Accept(); err == nil {
			serveSFTP(conn, key, func(w io.Writer, id int) {
				_, _ = w.Write(packet(fxpStatus, id, status, "", ""))
				status = 0
			})
		}
	}()
	s := open(t, target.Config{
		URL: "sftp://ann@server:9000/backups", Secret: secretKey, HostKey: string(ssh.MarshalAuthorizedKey(key.PublicKey())), Outbound: outbound.Config{Dial: network.Dial},
	})
	require.ErrorIs(t, read(t.Context(), s, "a"), target.ErrUnreadable)
}
