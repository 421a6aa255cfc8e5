package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"sync/atomic"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// sftpServer takes a node's backups, on the loopback interface.
type sftpServer struct {
	listener                  net.Listener
	folder, password, hostKey string
	// sent counts the bytes to the node, with those of SSH itself.
	sent atomic.Int64
}

// countedConn adds what is written to a count.
type countedConn struct {
	net.Conn
	count *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.count.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func startSFTP() (*sftpServer, error) {
	_, private, _ := ed25519.GenerateKey(nil) // crypto/rand does not fail
	key, err := ssh.NewSignerFromKey(private)
	if err != nil {
		return nil, err
	}
	s := &sftpServer{password: rand.Text(), hostKey: ssh.FingerprintSHA256(key.PublicKey())}
	config := &ssh.ServerConfig{PasswordCallback: func(_ ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
		if string(password) != s.password {
			return nil, os.ErrPermission
		}
		return nil, nil
	}}
	config.AddHostKey(key)
	if s.listener, err = net.Listen("tcp4", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	if s.folder, err = os.MkdirTemp("", "bench"); err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	go func() {
		for c, err := s.listener.Accept(); err == nil; c, err = s.listener.Accept() {
			go serveSFTP(countedConn{c, &s.sent}, config)
		}
	}()
	return s, nil
}

// serveSFTP serves the one session of a connection. The node reports what fails.
func serveSFTP(c net.Conn, config *ssh.ServerConfig) {
	defer c.Close()
	_, channels, requests, err := ssh.NewServerConn(c, config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	for wanted := range channels {
		channel, requests, err := wanted.Accept()
		if err != nil {
			return
		}
		for r := range requests {
			_ = r.Reply(true, nil)
			if server, err := sftp.NewServer(channel); err == nil && r.Type == "subsystem" {
				_ = server.Serve()
				return
			}
		}
	}
}

// url returns the folder's URL for a machine on QEMU's user network.
func (s *sftpServer) url() string {
	_, port, _ := net.SplitHostPort(s.listener.Addr().String())
	return "sftp://bench@10.0.2.2:" + port + s.folder
}

func (s *sftpServer) close() {
	s.listener.Close()
	os.RemoveAll(s.folder)
}
