package grub

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/image"
	"ringo/boot/loader"
	"ringo/testkit/alloctest"
)

// volume is a file system of texts by their paths.
type volume struct {
	name, uuid, label string
	files             map[string]string
	writes            int // changes the stamp
}

type file struct {
	*bytes.Reader
	stamp string
}

func (f file) Stamp() string { return f.stamp }

func (v *volume) Name() string  { return v.name }
func (v *volume) UUID() string  { return v.uuid }
func (v *volume) Label() string { return v.label }

func (v *volume) Open(name string) (image.File, error) {
	text, ok := v.files[path.Clean(name)]
	if !ok {
		return nil, errors.New("absent")
	}
	return file{bytes.NewReader([]byte(text)), fmt.Sprint(v.writes)}, nil
}

func (v *volume) List(folder string) (names []string, err error) {
	for name := range v.files {
		if path.Dir(name) == path.Clean(folder) {
			names = append(names, path.Base(name))
		}
	}
	if len(names) == 0 {
		err = errors.New("absent")
	}
	slices.Sort(names)
	return names, err
}

func (v *volume) env(lines ...string) {
	v.files["/boot/grub/grubenv"] = envHead + "\n" + strings.Join(lines, "\n") + "\n" + strings.Repeat("#", 200)
	v.writes++
}

func refs(list []loader.Ref) string {
	var all []string
	for _, r := range list {
		if r.Volume == nil {
			all = append(all, "?"+r.Path)
			continue
		}
		all = append(all, r.Volume.Name()+r.Path)
	}
	return strings.Join(all, " ")
}

// choose runs a configuration that lies beside an old kernel and a new one.
func choose(t *testing.T, config string) (*loader.Choice, error) {
	t.Helper()
	v := &volume{name: "hd0,gpt1", uuid: "aaaa-01", label: "root", files: map[string]string{"/boot/grub/grub.cfg": config}}
	return Choose(loader.Ref{Volume: v, Path: "/boot/grub/grub.cfg"}, []loader.Volume{v}, &Saved{})
}

// debian is what update-grub writes, without what has no part in the choice.
const debian = `
if [ -s $prefix/grubenv ]; then
  set have_grubenv=true
  load_env
fi
if [ "${next_entry}" ] ; then
   set default="${next_entry}"
   set next_entry=
   save_env next_entry
   set boot_once=true
else
   set default="DEFAULT"
fi
if [ x"${feature_menuentry_id}" = xy ]; then
  menuentry_id_option="--id"
else
  menuentry_id_option=""
fi
export menuentry_id_option
function savedefault {
  if [ -z "${boot_once}" ]; then
    saved_entry="${chosen}"
    save_env saved_entry
  fi
}
function load_video {
  if [ x$feature_all_video_module = xy ]; then
    insmod all_video
  else
    insmod efi_gop
  fi
}
if loadfont unicode ; then
  set gfxmode=auto
  load_video
fi
terminal_output gfxterm
set timeout=0 # nobody sees it
menuentry 'Debian GNU/Linux' --class debian --class os $menuentry_id_option 'gnulinux-simple-aaaa-01' {
	load_video
	if [ x$grub_platform = xxen ]; then insmod xzio; insmod lzopio; fi
	search --no-floppy --fs-uuid --set=root aaaa-01
	echo	'Loading Linux 6.1.0-2 ...'
	linux	/boot/vmlinuz-6.1.0-2 root=UUID=aaaa-01 ro  console=tty0 console=ttyS0,115200 module.text="a b"
	initrd	/boot/early.cpio /boot/initrd.img-6.1.0-2
}
submenu 'Advanced options for Debian GNU/Linux' $menuentry_id_option 'gnulinux-advanced-aaaa-01' {
	menuentry 'Debian GNU/Linux, with Linux 6.1.0-2' $menuentry_id_option 'gnulinux-6.1.0-2-advanced-aaaa-01' {
		linux	/boot/vmlinuz-6.1.0-2 root=UUID=aaaa-01 ro
	}
	menuentry 'Debian GNU/Linux, with Linux 6.1.0-1' $menuentry_id_option 'gnulinux-6.1.0-1-advanced-aaaa-01' {
		savedefault
		search --no-floppy --fs-uuid --set=root aaaa-01
		linux	/boot/vmlinuz-6.1.0-1 root=UUID=aaaa-01 ro
		initrd	/boot/initrd.img-6.1.0-1
	}
}
if [ -f  ${config_directory}/custom.cfg ]; then
  source ${config_directory}/custom.cfg
elif [ -z "${config_directory}" -a -f  $prefix/custom.cfg ]; then
  source $prefix/custom.cfg
fi
`

func TestDebian(t *testing.T) {
	c, err := choose(t, strings.ReplaceAll(debian, "DEFAULT", "0"))
	require.NoError(t, err)
	require.Equal(t, "Debian GNU/Linux", c.Title)
	require.Equal(t, "hd0,gpt1/boot/vmlinuz-6.1.0-2", refs([]loader.Ref{c.Kernel}))
	require.Equal(t, "hd0,gpt1/boot/early.cpio hd0,gpt1/boot/initrd.img-6.1.0-2", refs(c.Initrd))
	require.Equal(t, `BOOT_IMAGE=/boot/vmlinuz-6.1.0-2 root=UUID=aaaa-01 ro console=tty0 console=ttyS0,115200 "module.text=a b"`, c.Cmdline)
	for _, old := range []string{
		"1>1", "gnulinux-advanced-aaaa-01>gnulinux-6.1.0-1-advanced-aaaa-01",
		"Advanced options for Debian GNU/Linux>Debian GNU/Linux, with Linux 6.1.0-1",
	} {
		c, err = choose(t, strings.ReplaceAll(debian, "DEFAULT", old))
		require.NoError(t, err)
		require.Equal(t, "/boot/vmlinuz-6.1.0-1", c.Kernel.Path, old)
	}
	c, err = choose(t, strings.ReplaceAll(debian, "DEFAULT", "no such entry"))
	require.NoError(t, err)
	require.Equal(t, "/boot/vmlinuz-6.1.0-2", c.Kernel.Path, "the first one, as GRUB does")
}

// TestSaved: an entry for one start counts once, though the disk stays as it is; what the
// guest writes afterwards counts again.
func TestSaved(t *testing.T) {
	v := &volume{name: "hd0,gpt1", uuid: "aaaa-01", files: map[string]string{
		"/boot/grub/grub.cfg": strings.ReplaceAll(debian, "DEFAULT", "${saved_entry}"),
	}}
	var saved Saved
	starts := func(want string) {
		t.Helper()
		c, err := Choose(loader.Ref{Volume: v, Path: "/boot/grub/grub.cfg"}, []loader.Volume{v}, &saved)
		require.NoError(t, err)
		require.Equal(t, "/boot/vmlinuz-"+want, c.Kernel.Path)
	}
	starts("6.1.0-2")
	v.env("saved_entry=0", "next_entry=1>1")
	starts("6.1.0-1")
	starts("6.1.0-2")
	starts("6.1.0-2")
	v.env("saved_entry=0", "next_entry=1>1") // grub-reboot once more
	starts("6.1.0-1")
	starts("6.1.0-2")
	v.env("saved_entry=1>0", "next_entry=1>1") // grub-set-default
	starts("6.1.0-2")
	v.env("saved_entry=1>1", "next_entry=1>1")
	starts("6.1.0-1")
	starts("6.1.0-1") // and it has saved itself
	v.env("saved_entry=0", "next_entry=")
	starts("6.1.0-2")

	// Ubuntu's guests write the file in each start.
	v.files["/boot/grub/grub.cfg"] += "function recordfail {\n set recordfail=1\n}\n"
	v.env("saved_entry=0", "next_entry=1>1")
	starts("6.1.0-1")
	v.env("saved_entry=0", "next_entry=1>1")
	starts("6.1.0-2")
}

// TestUbuntu has a file system for /boot, and would try to start without an initial RAM
// disk first.
func TestUbuntu(t *testing.T) {
	root := &volume{name: "hd0,gpt1", uuid: "aaaa", label: "cloudimg-rootfs", files: map[string]string{}}
	boot := &volume{name: "hd0,gpt16", uuid: "bbbb", label: "BOOT", files: map[string]string{"/vmlinuz": "k", "/grub/grubenv": envHead + "\n", "/grub/grub.cfg": `
if [ -s $prefix/grubenv ]; then
  set have_grubenv=true
  load_env
fi
if [ "${initrdfail}" = 2 ]; then
   set initrdfail=
elif [ "${initrdfail}" = 1 ]; then
   set next_entry="${prev_entry}"
   set initrdfail=2
fi
function initrdfail {
    if [ -n "${have_grubenv}" ]; then if [ -n "${partuuid}" ]; then
      if [ -z "${initrdfail}" ]; then
        set initrdfail=1
      fi
      save_env initrdfail
    fi; fi
}
set partuuid=cccc
menuentry 'Ubuntu' {
	search --no-floppy --fs-uuid --set=root bbbb
	if [ "${initrdfail}" = 1 ]; then
	  linux	/vmlinuz root=PARTUUID=cccc ro  console=tty1 console=ttyS0
	  initrd	/initrd.img
	else
	  linux	/vmlinuz root=PARTUUID=cccc ro  console=tty1 console=ttyS0 panic=-1
	fi
	initrdfail
}
`}}
	var saved Saved
	for range 3 {
		c, err := Choose(loader.Ref{Volume: boot, Path: "/grub/grub.cfg"}, []loader.Volume{root, boot}, &saved)
		require.NoError(t, err)
		require.Equal(t, "hd0,gpt16/vmlinuz", refs([]loader.Ref{c.Kernel}))
		require.Equal(t, "hd0,gpt16/initrd.img", refs(c.Initrd))
		require.Equal(t, "BOOT_IMAGE=/vmlinuz root=PARTUUID=cccc ro console=tty1 console=ttyS0", c.Cmdline)
	}
}

// TestFedora has its entries in files of their own.
func TestFedora(t *testing.T) {
	v := &volume{name: "hd0,gpt3", uuid: "bbbb", label: "boot", files: map[string]string{
		"/grub2/grub.cfg": `
set default="${saved_entry}"
search --no-floppy --fs-uuid --set=boot bbbb
if [ -z "${kernelopts}" ]; then
  set kernelopts="root=UUID=aaaa ro console=ttyS0 "
fi
insmod blscfg
blscfg
`,
		"/loader/entries/id-6.9.5-200.fc40.x86_64.conf":  "title Fedora (6.9.5)\nlinux /vmlinuz-9\ninitrd /initramfs-9 $tuned_initrd\noptions $kernelopts quiet\n",
		"/loader/entries/id-6.10.3-200.fc40.x86_64.conf": "title Fedora (6.10.3)\nlinux\t/vmlinuz-10\ninitrd /initramfs-10\noptions $kernelopts\n",
		"/loader/entries/id-0-rescue.conf":               "title Rescue\nlinux /vmlinuz-0\n",
		"/loader/entries/README":                         "no entry",
	}}
	for _, c := range []struct{ saved, kernel, initrd, line string }{
		{"", "/vmlinuz-10", "/initramfs-10", "BOOT_IMAGE=(hd0,gpt3)/vmlinuz-10 root=UUID=aaaa ro console=ttyS0"},
		{"id-6.9.5-200.fc40.x86_64", "/vmlinuz-9", "/initramfs-9", "BOOT_IMAGE=(hd0,gpt3)/vmlinuz-9 root=UUID=aaaa ro console=ttyS0  quiet"},
		{"2", "/vmlinuz-0", "", "BOOT_IMAGE=(hd0,gpt3)/vmlinuz-0"},
	} {
		v.files["/grub2/grub.cfg"] = "saved_entry=" + c.saved + v.files["/grub2/grub.cfg"]
		got, err := Choose(loader.Ref{Volume: v, Path: "/grub2/grub.cfg"}, []loader.Volume{v}, &Saved{})
		require.NoError(t, err)
		require.Equal(t, c.kernel, got.Kernel.Path)
		require.Equal(t, c.line, got.Cmdline)
		if c.initrd != "" {
			require.Equal(t, "hd0,gpt3"+c.initrd, refs(got.Initrd))
		}
		v.files["/grub2/grub.cfg"] = strings.TrimPrefix(v.files["/grub2/grub.cfg"], "saved_entry="+c.saved)
	}
}

func TestCompareVersions(t *testing.T) {
	sorted := []string{"a-0-rescue", "a-6.9.5-200", "a-6.10.3~rc1-1", "a-6.10.3-200", "a-6.10.3-200.1", "b-1"}
	for i := range sorted {
		for k := range sorted {
			require.Equal(t, i > k, compareVersions(sorted[i], sorted[k]) > 0, "%s %s", sorted[i], sorted[k])
		}
	}
}

// TestScript runs small scripts: the command line of the entry shows what they have done.
func TestScript(t *testing.T) {
	for script, want := range map[string]string{
		`a=1; b="x $a"; linux /k $b "$b" '$b' \$b`:                                                              `x 1 "x 1" $b $b`,
		"for i in 1 2 3; do if [ $i = 2 ]; then continue; fi; s=$s$i; done; linux /k $s":                        "13",
		"while [ $n -lt 5 ]; do increment n; done\nlinux /k $n":                                                 "5",
		"until [ \"$n\" = 3 ]; do increment n; if test $n -ge 2; then break; fi; done; linux /k $n":             "2",
		"function f { a=$1-$#; return 1; a=no; }\nif f x y; then b=yes; else b=$?; fi\nlinux /k $a $b":          "x-2 0",
		"fwsetup --is-supported; linux /k $?":                                                                   "1",
		"if ! false; then linux /k ok; fi":                                                                      "ok",
		"if [ a = b -o ( c = c -a ! -f /none ) ]; then linux /k ok; fi":                                         "ok",
		"if [ -d /boot/grub -a -e /boot/grub/grub.cfg -a -s (hd0,1)/boot/grub/grub.cfg ]; then linux /k ok; fi": "ok",
		"search.fs_label root x hint\nlinux ($x)/k $x":                                                          "hd0,gpt1",
		"search --file --set /boot/grub/grub.cfg; linux /k $root":                                               "hd0,gpt1",
		"search -l -s x root; linux /k $x":                                                                      "hd0,gpt1",
		"if search --label none; then linux /k no; else linux /k ${root}; fi":                                   "hd0,gpt1",
		"linux /k a \\\n  b # not this\n":                                                                       "a b",
		"linux /k $empty \"$empty\" a${empty}b c#d":                                                             " ab c#d",
	} {
		c, err := choose(t, script)
		require.NoError(t, err, script)
		_, line, _ := strings.Cut(c.Cmdline, " ")
		require.Equal(t, want, line, script)
		require.Equal(t, "hd0,gpt1/k", refs([]loader.Ref{c.Kernel}), script)
	}
}

func TestRefuses(t *testing.T) {
	for script, want := range map[string]string{
		"":                                       "its menu is empty",
		"menuentry Windows {\nchainloader +1\n}": `the entry "Windows", which it starts by default, loads no Linux kernel`,
		"while true; do a=b; done":               "does not end within",
		"a=x; while true; do a=$a$a; done":       "does not end within",
		"function f { f; }\nf":                   "call each other",
		"source /boot/grub/grub.cfg":             "call each other",
		"menuentry a { configfile /boot/grub/grub.cfg\n}": "does not end within",
		"\n\nmenuentry 'a {":                              "line 3: a ' has no end",
		"if true; then\nlinux /k":                         `line 2: "fi" was expected, found ""`,
		"}":                                               "there is a } too many",
		strings.Repeat("if ", 1000):                       "lie in each other",
		strings.Repeat("a {", 1000):                       "lie in each other",
		strings.Repeat("if a; then b; el", 1000):          "lie in each other",
		strings.Repeat("menuentry a {\n}\n", 5000):        "more than 4096 entries",
	} {
		_, err := choose(t, script)
		require.ErrorContains(t, err, want, script[:min(len(script), 100)])
		require.ErrorContains(t, err, "/boot/grub/grub.cfg: ")
	}
}

func FuzzChoose(f *testing.F) {
	f.Add(debian)
	f.Add("for i in a b; do menuentry $i { linux /k \"$1\"; initrd /i; }; done; blscfg; search -f /k; load_env; configfile /x")
	f.Fuzz(func(t *testing.T, config string) {
		defer alloctest.Watch(t, 256<<20)()
		v := &volume{name: "hd0,gpt1", files: map[string]string{
			"/boot/grub/grub.cfg": config, "/boot/grub/grubenv": envHead + "\n" + config, "/loader/entries/a.conf": config,
		}}
		c, err := Choose(loader.Ref{Volume: v, Path: "/boot/grub/grub.cfg"}, []loader.Volume{v}, &Saved{})
		if err == nil {
			require.NotEmpty(t, c.Kernel.Path)
		}
	})
}

func TestRootInParentheses(t *testing.T) {
	for _, set := range []string{"set root='(hd0,gpt1)'", "root=(hd0,1)", "for root in (hd0,1); do true; done"} {
		c, err := choose(t, set+"\nlinux /vmlinuz\ninitrd ($root)/initrd")
		require.NoError(t, err)
		require.Equal(t, "hd0,gpt1/vmlinuz hd0,gpt1/initrd", refs(append([]loader.Ref{c.Kernel}, c.Initrd...)), set)
	}
}
