package main

import (
	"strings"
	"testing"

	"ringo/ctl/command/backupcmd"
	"ringo/frontend/server/servertest"
	"ringo/testkit/s3test"
	"ringo/testkit/sshtest"
)

func TestBackupToSeaweedFS(t *testing.T) {
	server := s3test.Start(t, "../../build")
	t.Setenv(backupcmd.SecretVariable, s3test.Secret)
	useEncryptedBackups(t, server.Bucket("plain", false)+"/office", "--ca-file", server.CAFile)

	flags := []string{server.Bucket("locked", true), "--ca-file", server.CAFile, "--key-file", newRecoveryKey(t)}
	useLockedBackups(t, func(verb string, args ...string) []string {
		return append(append([]string{"backup", verb}, flags...), args...)
	})
}

func TestBackupToOpenSSH(t *testing.T) {
	server := sshtest.Start(t, "../../build")
	useEncryptedBackups(t, server.URL("127.0.0.1", "backups"), "--secret-file", write(t, server.Key), "--host-key", server.HostKey)
}

func useLockedBackups(t *testing.T, line func(verb string, args ...string) []string) {
	at(t, servertest.New(t), "ann")
	first, _, _ := strings.Cut(ok(t, line("create", "other", "--lock-days", "1")...), ":")
	ok(t, line("create", "other", "--lock-days", "1")...)
	refusedWith(t, exitOK, first+": it stays until its lock ends", line("prune", "--keep-last", "1")...)
	refusedWith(t, exitFailed, first+" is locked", line("prune", "--delete", first)...)
	ok(t, line("verify", first)...)
}
