package grub

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/loader"
)

// tree is a volume that lists folders too, and in reverse order.
type tree struct{ *volume }

func (v tree) List(folder string) (names []string, err error) {
	for name := range v.files {
		for ; name != "/"; name = path.Dir(name) {
			if path.Dir(name) == path.Clean(folder) {
				names = append(names, path.Base(name))
			}
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return slices.Compact(names), nil
}

func chooseInTree(config string) (*loader.Choice, error) {
	v := tree{&volume{name: "hd0,gpt1", files: map[string]string{
		"/grub/grub.cfg": config, "/grub/d/10.cfg": "n=${n}a", "/grub/d/20.cfg": "n=${n}b", "/grub/d/20.old": "n=old",
		"/v/1/k": "", "/v/2/i": "", "/v/[3]/k": "",
	}}}
	return Choose(loader.Ref{Volume: v, Path: "/grub/grub.cfg"}, []loader.Volume{v}, &Saved{})
}

func TestWildcards(t *testing.T) {
	const on = "insmod regexp\n"
	for config, want := range map[string]string{
		on + "for f in ${prefix}/d/*.cfg; do source $f; done; linux /k $n": "ab",
		on + "linux /k /grub/d/?0.cfg":                                     "/grub/d/10.cfg /grub/d/20.cfg",
		on + "linux /k (hd0,1)/v/*/k":                                      "(hd0,1)/v/1/k (hd0,1)/v/[3]/k",
		on + "linux /k /v/[*":                                              "/v/[3]",
		on + "linux /k /*":                                                 "/grub /v",
		on + `linux /k "/v/*" /v/\* /v/'?'*`:                               "/v/* /v/* /v/?*",
		on + "linux /k /none/* (hd1)/* (*)/v a=/* *":                       "/none/* (hd1)/* (*)/v a=/* *",
		"linux /k /v/*":                                                    "/v/*",
	} {
		c, err := chooseInTree(config)
		require.NoError(t, err, config)
		require.Equal(t, "BOOT_IMAGE=/k "+want, c.Cmdline, config)
	}
	_, err := chooseInTree(on + "echo" + strings.Repeat(" /*/*/*", 5000))
	require.ErrorIs(t, err, loader.ErrLimit)
}
