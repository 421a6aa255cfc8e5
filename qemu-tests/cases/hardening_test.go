package cases

import (
	"context"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/storage/medium"
	"ringo/testkit/tier"
)

// hardenedServer is a machine with two threads on each of two cores, and its administrator's PC.
type hardenedServer struct {
	t       *testing.T
	ctx     context.Context
	lan     blankLAN
	machine blankMachine
	disk    string
	config  string // the key folder
	pullOut context.CancelFunc
}

func newHardenedServer(t *testing.T, uefi bool, makeISO, image string) *hardenedServer {
	schedule(t)
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Minute)
	t.Cleanup(cancel)
	s := &hardenedServer{t: t, ctx: ctx, lan: newBlankLAN(ctx, t, 1), disk: emptyDisk(t), config: t.TempDir()}
	s.machine = blankMachine{stock: filepath.Join(t.TempDir(), "stock.iso"), uefi: uefi, memory: "1G", cpus: 4}
	command(t, 0, makeISO, "-u", s.machine.stock, image, "panic=reboot")
	s.ringoctl("init")
	return s
}

func (s *hardenedServer) try(args ...string) (string, error) {
	c := exec.CommandContext(s.ctx, filepath.Join(lab.Build, "ringoctl"), args...)
	c.Env = append(os.Environ(), "RINGO_CONFIG="+s.config)
	out, err := c.CombinedOutput()
	return string(out), err
}

func (s *hardenedServer) ringoctl(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	s.t.Logf("%s: ringoctl %q\n%s", time.Now().Format(time.TimeOnly), args, out)
	require.NoError(s.t, err)
	return out
}

// powerOn starts the machine until it shows a code, and returns the arguments of ringoctl that use it. A device such as
// tpm-crb gives the machine a new TPM.
func (s *hardenedServer) powerOn(tpm string) []string {
	ctx, pullOut := context.WithCancel(s.ctx)
	s.pullOut = pullOut
	s.machine.more = []string{"-smp", "4,cores=2,threads=2"}
	if tpm != "" {
		s.machine.more = append(s.machine.more, "-chardev", "socket,id=swtpm,path="+startSWTPM(ctx, s.t),
			"-tpmdev", "emulator,id=tpm,chardev=swtpm", "-device", tpm+",tpmdev=tpm")
	}
	address, code := s.machine.bootWith(ctx, s.t, s.lan, s.disk)
	return []string{"node", "adopt", s.lan.api[address], "--code", code}
}

// awaitShown waits until ringoctl node show has all of some lines.
func (s *hardenedServer) awaitShown(lines ...string) {
	s.t.Helper()
	for {
		shown, _ := s.try("node", "show")
		missing := false
		for _, line := range lines {
			missing = missing || !regexp.MustCompile("(?m)^"+line+"$").MatchString(shown)
		}
		if !missing {
			return
		}
		require.NoError(s.t, s.ctx.Err(), "waiting for %q in:\n%s", lines, shown)
		time.Sleep(2 * time.Second)
	}
}

// turnSMTOff sets the boot option, and waits until the node has kept it.
func (s *hardenedServer) turnSMTOff(digest string) {
	s.awaitShown("image +"+digest, "processor .*, 4 CPUs .*")
	s.ringoctl("node", "set", "--boot-options", "smt=off")
	s.ringoctl("node", "restart")
	s.awaitShown("image +"+digest+", on trial", "boot options +smt=off", "processor .*, 2 CPUs .*")
	s.awaitShown("image +"+digest, "boot options +smt=off")
}

// startSWTPM starts Debian's swtpm with a new seed, and returns its socket.
func startSWTPM(ctx context.Context, t *testing.T) string {
	usr := filepath.Join(lab.Build, "cache/swtpm/usr")
	if _, err := os.Stat(usr); err != nil {
		tier.Missing(t, "there is no swtpm; scripts/install.sh swtpm fetches it")
	}
	dir := t.TempDir()
	socket, libraries := filepath.Join(dir, "s"), filepath.Join(usr, "lib/x86_64-linux-gnu")
	c := exec.CommandContext(ctx, filepath.Join(usr, "bin/swtpm"), "socket", "--tpm2", "--tpmstate", "dir="+dir, "--ctrl", "type=unixio,path="+socket)
	c.Env = []string{"LD_LIBRARY_PATH=" + libraries + ":" + libraries + "/swtpm"}
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	require.Eventually(t, func() bool {
		_, err := os.Stat(socket)
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	return socket
}

func digestOfFile(t *testing.T, name string) string {
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	return medium.DigestOf(content)
}

// TestSealedNode follows the page on hardening with each of QEMU's interfaces to a TPM, and then changes the board.
func TestSealedNode(t *testing.T) {
	for tpm, uefi := range map[string]bool{"tpm-crb": true, "tpm-tis": false} {
		t.Run(tpm, func(t *testing.T) {
			image := filepath.Join(lab.Build, "ringo")
			s := newHardenedServer(t, uefi, "../../scripts/iso.sh", image)
			s.ringoctl("key", "require-signatures", "on")
			s.ringoctl(append(s.powerOn(tpm), "--install", "nvme0n1", "--tpm", "--image", s.machine.stock)...)
			s.awaitShown("signatures +required", "secrets +sealed to the TPM")
			s.turnSMTOff(digestOfFile(t, image))

			const password, note = "password-of-a-backup-target", "a-note-in-the-settings"
			secret := filepath.Join(t.TempDir(), "secret")
			require.NoError(t, os.WriteFile(secret, []byte(password), 0o600))
			s.ringoctl("secret", "set", "nas", "--file", secret)
			s.ringoctl("vm", "create", note, "--memory", "64M", "--disk", "16M", "--firmware", "uefi", "--tpm")
			s.pullOut()
			s.requireNotOnDisk(password, note)

			unlock := s.powerOn(tpm)
			require.Contains(t, s.ringoctl(unlock...), "another TPM has sealed the key")
			s.awaitShown("secrets +sealed to the TPM", "boot options +smt=off")
			require.Contains(t, s.ringoctl("vm", "list"), note)
		})
	}
}

// requireNotOnDisk searches the disk for the node's keys, and for more texts.
func (s *hardenedServer) requireNotOnDisk(texts ...string) {
	folder, err := keys.Open(s.config)
	require.NoError(s.t, err)
	k, err := folder.Node("node1")
	require.NoError(s.t, err)
	pair, err := k.Pair.Encode()
	require.NoError(s.t, err)
	_, privateKey, _ := strings.Cut(string(pair), "PRIVATE KEY-----\n")
	texts = append(texts, base64.StdEncoding.EncodeToString(k.Secret), privateKey[64:128], k.Users[0].Password)
	search := func(text string) error {
		return exec.CommandContext(s.ctx, "grep", "--quiet", "--text", "--fixed-strings", "-e", strings.TrimSpace(text), s.disk).Run()
	}
	require.NoError(s.t, search("ringo.sealed.json"), "the search works")
	for _, text := range texts {
		require.EqualError(s.t, search(text), "exit status 1", text)
	}
}

// TestBootOptionsOnADiskOfTheLastRelease installs that release, updates it, and then turns SMT off.
func TestBootOptionsOnADiskOfTheLastRelease(t *testing.T) {
	released := filepath.Join(lab.Build, "cache/ringo-6a4c0055")
	if _, err := os.Stat(released); err != nil {
		t.Skip("release 0.4 is missing; run: make released")
	}
	image := filepath.Join(lab.Build, "ringo")
	s := newHardenedServer(t, false, released+".iso.sh", released)
	s.ringoctl(append(s.powerOn(""), "--install", "nvme0n1", "--image", s.machine.stock)...)
	s.ringoctl("vm", "create", "kept", "--memory", "64M", "--disk", "16M", "--firmware", "bios")
	s.ringoctl("node", "update", image)
	s.ringoctl("node", "restart")
	s.awaitShown("image +" + digestOfFile(t, image))
	s.ringoctl("cluster", "finalize", "--yes")
	s.turnSMTOff(digestOfFile(t, image))
	require.Contains(t, s.ringoctl("vm", "list"), "kept")
	require.Contains(t, s.ringoctl("cluster", "check"), "node1: the boot disk has the installation's secrets in plaintext")
}
