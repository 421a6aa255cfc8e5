package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ringo/frontend/server/servertest"
)

func TestEncryptedPoolCommands(t *testing.T) {
	onRack(t, servertest.Install(t), "a")
	keyFile, create := filepath.Join(t.TempDir(), "key"), []string{"pool", "create", "tank", "east/1"}
	for want, flags := range map[string][]string{
		"needs --recovery-key-file": {"--encrypt"},
		"need --encrypt":            {"--unlock", "peers"},
		"an unlock method is":       {"--encrypt", "--recovery-key-file", keyFile, "--unlock", "tpm"},
		"more thumbprints":          {"--encrypt", "--recovery-key-file", keyFile, "--thumbprint", "x"},
		"not the recovery key":      {"--encrypt", "--recovery-key-file", write(t, "my own key\n")},
	} {
		require.Contains(t, fails(t, append(create, flags...)...), want)
	}
	require.NoFileExists(t, keyFile)
	phrase := write(t, "correct horse battery\r\n")
	shown := succeeds(t, append(create, "--encrypt", "--recovery-key-file", keyFile, "--unlock", "boot-disk,passphrase", "--passphrase-file", phrase)...)
	require.Contains(t, shown, "only against the loss of a data disk")
	key, err := os.ReadFile(keyFile)
	require.NoError(t, err)
	require.NotContains(t, shown, string(key[:7]))
	require.Regexp(t, `encryption +unlocked\nunlock +recovery key\nunlock +boot-disk; .*\nunlock +passphrase\n`, ok(t, "pool", "show", "tank"))

	ok(t, "pool", "unlock", "tank", "--file", keyFile)
	ok(t, "pool", "unlock", "tank", "--file", write(t, "correct horse battery"))
	ok(t, "pool", "add-unlock", "tank", "passphrase", "--passphrase-file", write(t, "another long one"))
	require.Contains(t, fails(t, "pool", "unlock", "tank", "--file", phrase), "the key is wrong")
	require.Contains(t, fails(t, "pool", "unlock", "main", "--file", phrase), "main")
	require.Contains(t, succeeds(t, "pool", "add-unlock", "tank", "peers"), "needs two nodes")
	ok(t, "pool", "remove-unlock", "tank", "peers")
	ok(t, "pool", "remove-unlock", "tank", "boot-disk")
	require.Contains(t, succeeds(t, "pool", "remove-unlock", "tank", "passphrase"), "only its recovery key")
	require.Equal(t, exitAbsent, first(call("pool", "remove-unlock", "tank", "passphrase")))

	ok(t, "volume", "create", "tank/v", "1M")
	require.Contains(t, fails(t, "volume", "clone", "tank/v", "main/v"), "--decrypt")
	ok(t, "volume", "clone", "tank/v", "main/v", "--decrypt")
}

// enteringTheKey runs a command on a terminal, and answers each question with what change makes of the key shown.
func enteringTheKey(t *testing.T, change func(string) string, args ...string) int {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer master.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer tty.Close()
	go func() {
		key, shown := "", bufio.NewReader(master)
		for text, err := shown.ReadString(':'); err == nil; text, err = shown.ReadString(':') {
			key += regexp.MustCompile(`(\w{7}-){7}\w{7}`).FindString(text)
			if strings.HasSuffix(text, "your copy:") {
				_, _ = io.WriteString(master, change(key)+"\n")
			}
		}
	}()
	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	os.Stdin = tty
	return run(t.Context(), args, tty, tty)
}

func TestRecoveryKeyIsAskedBack(t *testing.T) {
	onRack(t, servertest.Install(t), "a")
	create := []string{"pool", "create", "tank", "east/1", "--encrypt"}
	require.Equal(t, exitFailed, enteringTheKey(t, func(key string) string { return key[1:] }, create...))
	require.NotContains(t, ok(t, "pool", "list"), "tank")
	require.Equal(t, exitOK, enteringTheKey(t, strings.ToLower, create...))
	require.Contains(t, ok(t, "pool", "show", "tank"), "unlocked")
}
