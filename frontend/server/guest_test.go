package server_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node/guestagent/agenttest"
)

func TestGuestReportsItsSystemAndAFullFileSystem(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		problems := func() string {
			n, err := s.As("ann").Node().Get(t.Context())
			require.NoError(t, err)
			return fmt.Sprint(n.Health.Problems)
		}
		require.Equal(t, &v1.Guest{
			OS: "Debian GNU/Linux 12 (bookworm)", Kernel: "6.1.0-18-amd64",
			FileSystems: []v1.GuestFileSystem{{Path: "/", Type: "ext4", Size: agenttest.RootSize, Free: agenttest.RootSize}},
		}, fetch[v1.VMDetails](t, s.As("vic"), "/v1/vms/db").Guest)
		require.NotContains(t, problems(), "file system")
		a.Do(func(g *agenttest.Guest) { g.Used = agenttest.RootSize / 100 * 96 })
		time.Sleep(70 * time.Second)
		require.Contains(t, problems(), `the VM db has used more than 95 % of its file system "/"`)
		stop()
		time.Sleep(4 * time.Minute)
		require.Nil(t, fetch[v1.VMDetails](t, s.As("vic"), "/v1/vms/db").Guest, "the agent is silent")
	})
}

func TestGuestOperationsByAnotherMemberAreAudited(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		nodes := i.NewRack().AddCluster(i, "a", "b")
		s, a := &site{nodes[0], t}, &agenttest.Agent{}
		a.Guest = agenttest.Guest{
			Files: map[string][]byte{}, Passwords: map[string]string{"bob": ""},
			Programs: map[string]func([]string, []byte) agenttest.Exit{"cat": func(_ []string, in []byte) agenttest.Exit { return agenttest.Exit{Stdout: in} }},
		}
		_, err := s.As("ann").VMs().Create(ctx, v1.Definition{Name: "db", Machine: "ringo-3", Memory: 8 * mib, Kernel: "talk", Agent: true})
		require.NoError(t, err)
		vms, password := nodes[1].As("ann").VMs(), v1.GuestPassword{User: "bob", Password: "secret"}
		require.Contains(t, refused(t, http.StatusConflict, vms.SetGuestPassword(ctx, "db", password)).Found, "not running")
		s.act("db", "start")
		require.Contains(t, refused(t, http.StatusConflict, vms.SetGuestPassword(ctx, "db", password)).Do, "qemu-guest-agent")
		s.RunAgent("db", a)
		time.Sleep(2 * time.Second)
		since := time.Now()

		require.NoError(t, vms.SetGuestPassword(ctx, "db", password))
		refused(t, http.StatusUnprocessableEntity, vms.SetGuestPassword(ctx, "db", v1.GuestPassword{User: "bob", Password: "secret\nroot:x"}))
		p, err := vms.StartInGuest(ctx, "db", v1.GuestCommand{Command: []string{"cat", "a b"}, Stdin: []byte("secret")})
		require.NoError(t, err)
		p, err = vms.GuestProcess(ctx, "db", p.PID)
		require.NoError(t, err)
		require.Equal(t, "secret", string(p.Stdout))
		const path = "/etc/a b&c"
		require.NoError(t, vms.WriteGuestFile(ctx, "db", path, strings.NewReader("secret")))
		var back bytes.Buffer
		require.NoError(t, vms.ReadGuestFile(ctx, "db", path, &back))
		require.Equal(t, "secret", back.String())
		require.Contains(t, refused(t, http.StatusConflict, vms.ReadGuestFile(ctx, "db", "/absent", &back)).Found, "No such file")
		a.Do(func(g *agenttest.Guest) {
			require.Equal(t, []string{"secret", "secret"}, []string{g.Passwords["bob"], string(g.Files[path])})
		})

		log := strings.Join(s.audited(since), "\n")
		for _, entry := range []string{
			"set-guest-password db user=bob done", "run-guest-command db command=cat 'a b' done",
			"write-guest-file db path=/etc/a b&c done", "download-guest-file db path=/etc/a b&c started",
		} {
			require.Contains(t, log, entry)
		}
		require.NotContains(t, log, "secret")

		a.Override("guest-file-read", `{"return": {"count": 1, "buf-b64": "QQ==", "eof": false}}`+"\n")
		time.AfterFunc(time.Second, func() { a.Override("guest-file-read", "{}\n") })
		require.Error(t, vms.ReadGuestFile(ctx, "db", path, &back), "a part does not pass for the file")
	})
}

func TestTrim(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, _ func()) {
		c := s.As("oli")
		require.Equal(t, "/: trimmed 10G\n/mnt: not trimmed: trim not supported", completes(t, c)(c.VMs().Trim(t.Context(), "db")))

		a.Override("guest-fstrim", `{"return": {"paths": [{"path": "/\u001b[2J", "error": "no\ndiscard"}]}}`+"\n")
		result, err := finish(t, c)(c.VMs().Trim(t.Context(), "db"))
		require.ErrorContains(t, err, "could trim none")
		require.NotContains(t, result, "\x1b")
		require.Contains(t, result, "not trimmed: no discard")
	})
}
