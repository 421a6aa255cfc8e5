package main

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/boot/firmware/firmwaretest"
	"ringo/boot/firmware/secureboot"
	"ringo/frontend/server/servertest"
	"ringo/machine/nvram"
)

func TestEnrollCertificates(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	content, err := (&nvram.Record{Variables: firmwaretest.Variables2011(), SecureBoot: true, TPM: bytes.Repeat([]byte{7}, nvram.TPMSize)}).Encode()
	require.NoError(t, err)
	require.NoError(t, s.As("ann").Exports().Restore(t.Context(), v1.RestoreVM{Name: "win", Text: "{name: win, memory: 16M, firmware: uefi, secure-boot: true}", NVRAM: content}))
	stored := func() nvram.Record {
		r, err := nvram.Decode(s.Node.Config.Store().NVRAM("win"))
		require.NoError(t, err)
		return r
	}
	enroll := []string{"vm", "enroll-certificates", "win"}
	ok(t, "vm", "start", "win")
	require.Regexp(t, `certificates +Secure Boot lacks Windows UEFI CA 2023, .*enroll-certificates`, ok(t, "vm", "show", "win"))
	refused(t, "shut it down first", append(enroll, "--yes")...)
	ok(t, "vm", "stop", "win")
	s.FindVM("win").NVRAM().Flush()

	refused(t, "has no Secure Boot", "vm", "enroll-certificates", "demo")
	refused(t, "needs --yes", enroll...)
	code, shown := onTerminal(t, "\n", enroll...)
	require.Equal(t, exitFailed, code)
	require.Regexp(t, `(?s)BitLocker.*\[y/N\].*nothing was changed`, shown)
	want := stored()
	require.True(t, bytes.Equal(firmwaretest.Variables2011(), want.Variables), "neither a start nor a refusal changes them")

	code, shown = onTerminal(t, "y\n", enroll...)
	require.Equal(t, exitOK, code)
	require.Contains(t, shown, "win: enrolled Windows UEFI CA 2023, ")
	_, err = secureboot.Enroll(want.Variables)
	require.NoError(t, err)
	require.Equal(t, want, stored())
	require.NotContains(t, ok(t, "vm", "show", "win"), "certificates")
	require.Contains(t, ok(t, enroll...), "already")

	ok(t, "vm", "create", "-f", write(t, "{name: new, memory: 16M, firmware: uefi, secure-boot: true}"))
	require.Contains(t, ok(t, "vm", "enroll-certificates", "new"), "already")
}
