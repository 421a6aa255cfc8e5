package main

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/cloudinit"
	"ringo/ctl/cli"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/node"
	"ringo/node/health"
)

func textOf(t *testing.T, s *servertest.Site, vm string) string {
	t.Helper()
	text, err := s.As("ann").VMs().Text(t.Context(), vm)
	require.NoError(t, err)
	return text.Text
}

func TestCreateChoosesFirmwareByPartitionTable(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	const ntfs, efi = 0x07, 0xEF
	for name, c := range map[string]struct {
		kind  byte
		flags []string
		want  string
	}{
		"first": {ntfs, nil, "bios"}, "second": {efi, nil, "uefi"}, "asked": {ntfs, []string{"--firmware", "uefi"}, "uefi"},
		"tpm": {ntfs, []string{"--os", "windows", "--tpm=false"}, "bios"}, "secure": {ntfs, []string{"--set", "secure-boot=true"}, "uefi"},
	} {
		disk := make([]byte, 2<<20)
		copy(disk[446:], []byte{0x80, 0, 0, 0, c.kind, 0, 0, 0, 8, 0, 0, 0, 8, 0, 0, 0})
		copy(disk[510:], "\x55\xAA")
		ok(t, append([]string{"vm", "create", name, "--memory", "32M", "--image", write(t, string(disk))}, c.flags...)...)
		require.Contains(t, textOf(t, s, name), "firmware: "+c.want, name)
		require.Contains(t, textOf(t, s, name), "machine: ringo-4")
	}
}

func TestCreateInOneLine(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	image, key := write(t, strings.Repeat("disk", 1<<19)), write(t, "# mine\r\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ann@pc\r\n")
	create := func(name string, more ...string) []string {
		return append([]string{"vm", "create", name, "--memory", "32M"}, more...)
	}
	for message, flags := range map[string][]string{
		"--memory: 64G is more":               {"--memory", "64G"},
		"--network: bad value":                {"--network", "wan"},
		"--vlan: ":                            {"--vlan", "5000"},
		"--pool: fast is no usable pool":      {"--pool", "fast"},
		"--address: ":                         {"--address", "10.0.0.1"},
		"--tag: ":                             {"--tag", "a b"},
		"--set colour: unknown key":           {"--set", "colour=red"},
		"--protect: the node is in no":        {"--protect"},
		"is a private key":                    {"--ssh-key", write(t, "-----BEGIN OPENSSH PRIVATE KEY-----")},
		"its disk has 2M, more than --disk":   {"--disk", "1M"},
		"give only one of an image, an ISO, ": {"--from", "other"},
	} {
		refused(t, message, create("web", append(flags, "--image", image)...)...)
	}
	refused(t, "NAME: ", create("w b", "--image", image)...)
	require.NotContains(t, ok(t, "task", "list"), "web", "nothing was uploaded")

	ok(t, create("web", "--image", image, "--disk", "4M", "--vlan", "5", "--ssh-key", key, "--address", "10.0.0.7/24", "--tag", "shop,prod")...)
	require.Regexp(t, `^name: web\nmemory: 32M\nfirmware: uefi\ndisks:\n *- {volume: main/web-disk0}\ncloud-init:`, textOf(t, s, "web"))
	require.Contains(t, textOf(t, s, "web"), "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ann@pc")
	require.Regexp(t, `main/web-disk0 +4M`, ok(t, "volume", "list"))
	require.Regexp(t, `NODE\nweb +stopped .* web\n$`, ok(t, "vm", "list", "--tag", "shop"))

	ok(t, create("copy", "--from", "web", "--disk", "6M", "--address", "10.0.0.8/24")...)
	require.NotContains(t, textOf(t, s, "copy"), "10.0.0.7")
	ok(t, create("third", "--template", "main/web-disk0")...)
	ok(t, create("setup", "--iso", image, "--disk", "2M", "--network", "none")...)
	require.NotRegexp(t, "nics|cloud-init", textOf(t, s, "setup"))
	require.Regexp(t, `(?s)copy-disk0 +6M.*`, ok(t, "volume", "list"))
	require.Equal(t, "setup: deleted\nmain/"+filepath.Base(image)+": stays: the VM only reads it\nmain/setup-disk0: in the trash; ringoctl volume restore brings it back\n",
		ok(t, "vm", "delete", "setup", "--with-disks"))

	// No pool can hold this disk, which shows only after the upload.
	require.NotEqual(t, exitOK, first(call(create("huge", "--image", image, "--disk", "1000000T")...)))
	require.NotContains(t, ok(t, "volume", "list")+ok(t, "vm", "list"), "huge")

	ok(t, "vm", "set", "third", "--add-disk", "main/web-disk0,read-only=true")
	require.Contains(t, ok(t, "vm", "delete", "web", "--with-disks"), "stays: the VM third uses it")
}

func TestCreateWithAgentAndHotAdd(t *testing.T) {
	at(t, servertest.New(t, func(c *server.Config) { c.Machine.GuestCPUs = 12 }), "ann")
	create := []string{"vm", "create", "web", "--memory", "32M", "--dry-run"}
	for flags, want := range map[string][]string{
		"":                            {"agent: true", "vcpus-max: 8"},
		"--vcpus 5":                   {"agent: true", "vcpus-max: 10"},
		"--vcpus 12":                  {"agent: true"},
		"--os windows":                {"agent: true"},
		"--agent=false --vcpus-max 3": {"vcpus-max: 3"},
		"--from other":                nil,
	} {
		text := ok(t, append(create, strings.Fields(flags)...)...)
		require.Equal(t, want, regexp.MustCompile(`(agent|vcpus-max): \w+`).FindAllString(text, -1), flags)
	}
	refused(t, "--vcpus-max: ", append(create, "--vcpus", "4", "--vcpus-max", "2")...)
}

func TestErrorsNameTheUsersLines(t *testing.T) {
	at(t, servertest.New(t), "ann")
	for text, message := range map[string]string{
		"name: x\n\tmemory: 8M\n":                                  "file.yaml:2: not valid YAML: the key is indented with a tab",
		"```\nname: x\nmemory: 8M\n```\n":                          "leave out the marks",
		"name: x\nmemory:\u00a08M\nkernel: talk\n":                 "no-break space",
		"# x\nvms:\n  - name: x\n    memory: 3M\n    kernel: talk": "file.yaml:4: memory: bad value",
		"name: x\nmemory: 8M\nkernel: talk\nnics: [{network: z}]":  "file.yaml:4: nics: bad value",
		"- {name: x}\n- {name: y}":                                 "found 2 entries",
	} {
		refused(t, message, "vm", "create", "-f", write(t, text))
	}
	refused(t, "file.yaml:3: ", "apply", "-f", write(t, "vms:\n- name: x\n  memory: 3M\n  kernel: talk\n"))
	code, out, errOut := call("vm", "create", "-f", write(t, "vms:\n- name: x\n  memory: 64G\n  disks:\n  - volume: main/typo\n  - device: sda\n"))
	require.Equal(t, exitOK, code, errOut)
	require.Equal(t, "x: defined\n", out)
	require.Regexp(t, `(?s)yaml:3: memory: 64G is more.*yaml:5: disks\[0\]: .*main/typo.*yaml:6: disks\[1\]: .*pool main`, errOut)
}

func TestSetKeepsTheText(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	ok(t, "vm", "create", "-f", write(t, "name: web\n# enough\nmemory: 8M # so far\nkernel: talk\ntags: a, b\n"))
	uuid := s.FindVM("web").Definition().UUID
	ok(t, "vm", "set", "web", "--memory", "16M", "on-crash=restart", "--remove-tag", "a", "--add-tag", "c", "--notes", "[1] a: #b", "--add-disk", "1M", "--add-cdrom", "none")
	text := "name: web\n# enough\nmemory: 16M # so far\nkernel: talk\ntags: [b, c]\nuuid: " + uuid + "\non-crash: restart\nnotes: '[1] a: #b'\n"
	require.Regexp(t, `cdroms:\n *- {}\ndisks:\n *- {volume: main/web-disk0}\n$`, textOf(t, s, "web"))
	refused(t, "belongs to the VM web", "vm", "set", "other", "--add-disk", "main/web-disk0")
	refused(t, "vcpus: bad value", "vm", "set", "web", "--vcpus", "0", "--add-disk", "1M")
	refused(t, "disks[3]: there is no entry 3", "vm", "set", "web", "--remove-disk", "3")
	refused(t, "vm rename", "vm", "set", "web", "name=x")
	require.NotContains(t, ok(t, "volume", "list"), "web-disk1")
	ok(t, "vm", "set", "web", "--remove-disk", "main/web-disk0", "--remove-cdrom", "0")
	require.Equal(t, text, textOf(t, s, "web"))

	// The page sends back the whole definition, with all defaults.
	c := s.As("ann")
	v, err := c.VMs().Get(t.Context(), "web")
	require.NoError(t, err)
	v.Definition.Memory, v.Definition.CPUWeight = 24<<20, 7
	require.NoError(t, c.Do(t.Context(), http.MethodPut, "/v1/vms/web", client.Any, v.Definition, nil))
	require.Equal(t, strings.Replace(text, "16M", "24M", 1)+"cpu-weight: 7\n", textOf(t, s, "web"))

	ok(t, "vm", "start", "web")
	require.Equal(t, "web: changed\n", ok(t, "vm", "set", "web", "--notes", "", "--add-tag", "live"), "nothing waits")
	require.Contains(t, ok(t, "vm", "set", "web", "cmdline=quiet"), "pending: cmdline: none -> quiet")
}

func TestRename(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "set", "demo", "cloud-init={}", "clock=local")
	ok(t, "vm", "start", "demo")
	was, err := s.As("ann").VMs().Details(t.Context(), "demo")
	require.NoError(t, err)
	seed := func(name string) []byte {
		image, err := cloudinit.Disk(s.FindVM(name).Definition(), []string{""}, os.ReadFile)
		require.NoError(t, err)
		return image
	}
	before := seed("demo")
	ok(t, "snapshot", "create", "demo", "live")
	ok(t, "vm", "stop", "demo")
	ok(t, "snapshot", "create", "demo", "cold")
	ok(t, "vm", "start", "demo")
	refused(t, "exists already", "vm", "rename", "demo", "other")
	refused(t, "NEW: found", "vm", "rename", "demo", "a b")
	ok(t, "vm", "rename", "demo", "shop")
	require.NotContains(t, ok(t, "vm", "list"), "demo")
	require.Equal(t, before, seed("shop"))
	require.Contains(t, ok(t, "__complete", "snapshot", "revert", "shop", ""), "cold\nlive\n")
	ok(t, "snapshot", "revert", "shop", "live")
	is, err := s.As("ann").VMs().Details(t.Context(), "shop")
	require.NoError(t, err)
	require.Equal(t, v1.StateRunning, is.State)
	require.Equal(t, was.NICs[0].MAC, is.NICs[0].MAC)
	v := s.FindVM("shop")
	require.Equal(t, hv.DefaultUUID("demo"), v.Definition().UUIDBytes())

	ok(t, "vm", "stop", "shop")
	require.NoError(t, v.NVRAM().Set([]byte("variables")))
	nvram := s.Node.Config.Store().NVRAM("shop")
	require.NotEmpty(t, nvram)
	ok(t, "vm", "rename", "shop", "store")
	require.Equal(t, nvram, s.Node.Config.Store().NVRAM("store"))
	refused(t, "has 2 snapshots", "vm", "delete", "store", "--with-disks")
	ok(t, "vm", "delete", "store", "--with-disks", "--with-snapshots")
	require.NotContains(t, ok(t, "volume", "list"), "main/")
}

func TestOneLineCommandsInACluster(t *testing.T) {
	r := onRack(t, servertest.Install(t), "a", "b")
	ok(t, "pool", "create", "tank", "east/1")
	refused(t, "--pool: main is no usable cluster pool", "vm", "create", "web", "--protect", "--pool", "main")
	ok(t, "vm", "create", "web", "--memory", "32M", "--disk", "2M", "--protect", "--tag", "shop")
	ok(t, "vm", "set", "web", "--add-disk", "1M", "--notes", "the shop")
	ok(t, "snapshot", "create", "web", "first")
	ok(t, "vm", "rename", "web", "shop")
	require.Contains(t, ok(t, "snapshot", "list", "shop"), "first")
	require.Regexp(t, `NODE\nshop +stopped .* -\n$`, ok(t, "vm", "list", "--tag", "shop"))
	require.Regexp(t, `(?s)other .* a\n.*other .* b\n`, ok(t, "vm", "list"))
	require.Contains(t, ok(t, "__complete", "vm", "migrate", "shop", "--to", ""), "a\nb\n")
	require.Contains(t, ok(t, "__complete", "vm", "start", "sh"), "shop\n")

	require.Eventually(t, func() bool {
		return first(call("--on", "b", "vm", "set", "other", "--add-disk", "tank/web-disk1,read-only=true")) == exitOK
	}, time.Minute, 10*time.Millisecond)
	out := ok(t, "vm", "delete", "shop", "--with-disks", "--with-snapshots")
	require.Contains(t, out, "tank/web-disk0: in the trash")
	require.Contains(t, out, "tank/web-disk1: stays: the VM other on b uses it")
	require.Len(t, r.Nodes[0].Cluster(t).VMs, 4)
}

func TestFailedAutostartIsAProblem(t *testing.T) {
	s := at(t, servertest.New(t), "ann") // the volume of demo is missing
	s.Node.VMs.Autostart()
	require.Regexp(t, `demo +start-failed .*data`, ok(t, "vm", "list"))
	require.Equal(t, health.Autostart, s.Node.Problems()[0].Kind)
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "start", "demo")
	require.Empty(t, s.Node.Problems())
}

func TestBundleListShowsAllParts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bundle")
	ok(t, "bundle", "make", "-o", file, write(t, `
networks: [{name: lan, uplinks: eth0, addresses: dhcp}]
pools: [{name: main, device: sda}]
san: [{name: array, portals: 10.1.0.2, target: "iqn.2026-01.org.example:a", user: me, secret: the-secret-word}]
vms: [{name: web, memory: 1G, disks: [{volume: main/web}], cloud-init: {password: $y$j9T$salt$hash}}]`))
	out := ok(t, "bundle", "list", file)
	require.Regexp(t, `(?s)lan +eth0 +dhcp.*main +sda.*array +iqn.*CLOUD-INIT.*web +web`, out)
	require.NotRegexp(t, "secret|hash", out)
}

func TestSizesHaveOneStyle(t *testing.T) {
	for n, want := range map[uint64]string{0: "0B", 16258560: "15.5M", 26304 << 10: "25.7M", 72 << 20: "72M", 1022 << 20: "1022M", 1<<30 - 1: "1G", 1536 << 20: "1.5G"} {
		require.Equal(t, want, cli.Size(n))
	}
}

func TestCreateWithMemoryHotAdd(t *testing.T) {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.Memory = 6 << 30 }
	at(t, i.Add(servertest.Name), "ann")
	for flags, want := range map[string][]string{
		"--memory 1G":                       {"memory-max: 4G", "memory-hot-add: manual"},
		"--memory 2G":                       {"memory-max: 6G", "memory-hot-add: manual"},
		"--memory 512M":                     nil,
		"--memory 1G --os windows":          nil,
		"--memory 1G --set memory-max=2G":   {"memory-max: 2G"},
		"--memory 1G --set memory-min=512M": nil,
	} {
		text := ok(t, append([]string{"vm", "create", "web", "--dry-run"}, strings.Fields(flags)...)...)
		require.Equal(t, want, regexp.MustCompile(`memory-(max|hot-add): \w+`).FindAllString(text, -1), flags)
	}
}
