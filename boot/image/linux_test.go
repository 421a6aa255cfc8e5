package image_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/image"
	"ringo/boot/layout"
)

func TestForLinux(t *testing.T) {
	l, err := layout.New(1 << 30)
	require.NoError(t, err)
	with := func(cmdline string) string { return (&image.Request{Layout: l, Cmdline: cmdline}).ForLinux().Cmdline }
	require.Equal(t, "quiet ", with("quiet "))
	l.ReserveHotplug(2 << 20)
	for cmdline, want := range map[string]string{
		"":                               "memhp_default_state=online",
		"ro  ro":                         "ro  ro memhp_default_state=online",
		"ro -- memhp_default_state=x":    "ro memhp_default_state=online -- memhp_default_state=x",
		`a="b -- c" ro`:                  `a="b -- c" ro memhp_default_state=online`,
		"memhp-default-state=offline ro": "memhp-default-state=offline ro",
	} {
		require.Equal(t, want, with(cmdline))
	}
}
