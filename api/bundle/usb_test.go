package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const withUSB = "networks: [{name: lan}]\nvms:\n- name: web\n  memory: 1G\n  kernel: k\n  usb: "

func TestUSBKeys(t *testing.T) {
	var d decoder
	b := d.bundle([]byte(withUSB + "[{id: 0403:600A}, {port: 00:14.0/3.1}]"))
	require.Empty(t, d.problems)
	require.Equal(t, []AssignedUSB{{ID: "0403:600a"}, {Port: "0000:00:14.0/3.1"}}, b.VMs[0].USB)
	require.Equal(t, "ringo-3", b.VMs[0].Machine)
}

func TestUSBRefusals(t *testing.T) {
	for text, want := range map[string]string{
		"[{}]":                                  "it needs id or port",
		"[{id: ''}]":                            "usb[0].id: ",
		"[{port: 1-3}]":                         "usb[0].port: ",
		"[{port: 00:14.0/03}]":                  "usb[0].port: ",
		"[{id: 0403:6001}, {id: 0403:6001}]":    "select equal devices by port",
		"[{id: 0403:6001}]\n  machine: ringo-2": "ringo-2 has no assigned USB devices",
		"[{id: 0403:6001}]\n  nics: [{network: lan, slot: 24}]": "needs slot 24, which nics[0] has",
	} {
		var d decoder
		d.bundle([]byte(withUSB + text))
		require.ErrorContains(t, d.failure(), want, text)
	}
}
