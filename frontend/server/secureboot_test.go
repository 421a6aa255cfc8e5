package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/boot/firmware/firmwaretest"
	"ringo/machine/nvram"
)

func TestEnrollCertificatesOfAnHAVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := threeMembers(t, install(t))
		a, b, c := all["a"], all["b"], all["c"]
		content, err := (&nvram.Record{Variables: firmwaretest.Variables2011(), SecureBoot: true}).Encode()
		require.NoError(t, err)
		require.NoError(t, a.do(http.MethodPost, "/v1/restores", v1.RestoreVM{Name: "win", Text: "{name: win, memory: 8M, firmware: uefi, secure-boot: true}", NVRAM: content}, nil))
		require.NoError(t, a.do(http.MethodPost, "/v1/vms/win/protect", v1.Protect{}, nil))
		missing := func(s *site) []string {
			d, err := s.As("vic").VMs().Details(t.Context(), "win")
			require.NoError(t, err)
			return d.MissingCertificates
		}
		enroll := func(s *site, user string) (v1.Enrollment, error) {
			return s.As(user).VMs().EnrollCertificates(t.Context(), "win", client.Any, v1.EnrollCertificates{})
		}
		start := func() *site {
			a.act("win", "start")
			eventually(t, "it runs", func() bool { return a.vm("win").State == v1.StateRunning })
			return all[a.vm("win").Node]
		}
		released := func() {
			for _, s := range all {
				eventually(t, "no node has it", func() bool {
					x, _ := s.Node.VMs.HA().Lookup("win")
					_, absent := s.Node.VMs.Find("win")
					return !x.On && x.Owner == "" && absent != nil
				})
			}
		}

		owner := start()
		require.Len(t, missing(owner), 4)
		_, err = enroll(owner, "ann")
		refused(t, http.StatusConflict, err)
		owner.act("win", "stop")
		released()
		require.Len(t, missing(c), 4)
		_, err = enroll(b, "oli")
		refused(t, http.StatusForbidden, err)

		e, err := enroll(b, "ann")
		require.NoError(t, err)
		require.Len(t, e.Certificates, 4)
		released()
		e, err = enroll(c, "ann")
		require.NoError(t, err)
		require.Empty(t, e.Certificates)
		content, err = machineOf(t, start().Site, "win").NVRAM().Get()
		require.NoError(t, err)
		r, err := nvram.Decode(content)
		require.NoError(t, err)
		require.Contains(t, string(r.Variables), "Windows UEFI CA 2023")
	})
}
