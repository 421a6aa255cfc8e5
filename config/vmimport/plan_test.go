package vmimport

import (
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

func TestNetworks(t *testing.T) {
	s := &System{NICs: []NIC{{Network: "lan", VLAN: 5}, {Network: "a=b", Disconnected: true, Trunk: []string{"1-9"}}}}
	for want, flags := range map[string][]string{
		"[{lan 5 [] false} {dmz 0 [1-9] true}]": {"a=b=dmz"},
		"[{dmz 0 [] false} {lan 7 [] true}]":    {"dmz:0", "a=b=lan:7"},
		"[{lan 5 [] false}]":                    {"a=b=none"},
		`--network a=b=NETWORK`:                 nil,
		`found the VLAN "4095"`:                 {"lan:4095"},
	} {
		nics, err := NetworkMap{Given: ParseNetworks(flags), Known: []string{"lan", "dmz"}}.connect(s)
		var got []string
		for _, n := range nics {
			got = append(got, fmt.Sprintf("{%s %d %v %v}", n.Network, n.VLAN, n.Trunk, n.Disconnected))
		}
		require.Contains(t, fmt.Sprint(got, err), want)
	}
	require.ErrorContains(t, NetworkMap{Given: ParseNetworks([]string{"internet=dmz"}), Theirs: s.Networks()}.Check(), `has no network "internet"`)

	// Two networks of a batch do not become one unasked, and no NIC leaves its VLAN unasked.
	s.NICs = []NIC{{Network: "DMZ", VLAN: UnknownVLAN}}
	_, err := NetworkMap{Known: []string{"lan"}, Theirs: []string{"DMZ", "Office"}}.connect(s)
	require.ErrorContains(t, err, "--network DMZ=NETWORK")
	_, err = NetworkMap{Known: []string{"lan"}}.connect(s)
	require.ErrorContains(t, err, "the VLAN of a network is not known")
	require.Equal(t, remedy.GiveVLAN.For("DMZ=lan:VLAN"), errcode.Find(err).Remedy)
}

func TestLongNotesAreCut(t *testing.T) {
	p, err := Make(&System{Name: "a", Annotation: strings.Repeat("€", 2000)}, Options{})
	require.NoError(t, err)
	require.Contains(t, p.Notes[0], "annotation is cut")
	require.Equal(t, 4096/3, strings.Count(string(p.Definition), "€"))
}

func TestDisksOfAVMWithALongNameHaveTheirOwnSerialNumbers(t *testing.T) {
	p, err := Make(&System{Name: "accounting-database", Disks: []Disk{{}, {}, {Bus: "sata"}}}, Options{Pool: "tank"})
	require.NoError(t, err)
	require.Equal(t, []string{"serial: nting-database-disk0", "serial: nting-database-disk1"}, regexp.MustCompile(`serial: .*`).FindAllString(string(p.Definition), -1))
}

var properties = []Property{
	{Key: "name", Configurable: true, Required: true},
	{Key: "secret", Configurable: true, Password: true, MinLen: 8, MaxLen: 20},
	{Key: "port", Type: "uint8", Value: "80", Configurable: true},
	{Key: "ssh", Type: "boolean", Configurable: true},
	{Key: "size", Value: "s", Choices: []string{"s", "l"}, Configurable: true},
	{Key: "alias", Value: "${name}"},
	{Key: "cycle", Value: "${cycle}"},
}

func TestWrongProperties(t *testing.T) {
	for _, c := range [][3]string{
		{"name", "", `need a value: ["name"]`}, {"secret", "hunter2", "at least 8"}, {"secret", strings.Repeat("hunter2", 3), "at most 20"},
		{"secret", "hunter2\x00", "control characters"}, {"port", "256", "uint8"}, {"ssh", "hunter2", "true or false"}, {"size", "hunter2", `one of ["s" "l"]`},
	} {
		given := map[string]string{"name": "a"}
		given[c[0]] = c[1]
		_, err := resolve(properties, given)
		require.ErrorContains(t, err, c[2])
		require.ErrorContains(t, err, c[0])
		require.NotContains(t, err.Error(), "hunter2")
	}
	require.ErrorContains(t, CheckKeys(properties, map[string]string{"alias": "x"}), `no property "alias" that can be set`)
}

// xorriso reads the CD as Linux does, by Rock Ridge, and as Windows does, by Joliet.
func TestEnvironmentCD(t *testing.T) {
	const secret = "<a&\"b'>\nü ${x}"
	p, err := Make(&System{Name: "gw", Properties: properties}, Options{Pool: "main", Properties: map[string]string{"name": "gw1", "secret": secret, "ssh": "true"}})
	require.NoError(t, err)
	require.Contains(t, string(p.Definition), "main/gw-ovfenv")
	require.NotContains(t, fmt.Sprint(string(p.Definition), p.Notes), "<a&")
	require.Contains(t, p.Notes[0], "passwords in plain text")
	if _, err := exec.LookPath("xorriso"); err != nil {
		t.Skip("xorriso is not installed")
	}
	image, err := io.ReadAll(p.Volumes[0].File.Reader())
	require.NoError(t, err)
	dir := t.TempDir()
	iso := filepath.Join(dir, "env.iso")
	require.NoError(t, os.WriteFile(iso, image, 0o600))
	for _, tree := range []string{"nojoliet", "norock"} {
		out, err := exec.Command("xorriso", "-abort_on", "WARNING", "-read_fs", tree, "-osirrox", "on", "-indev", iso, "-extract", "/ovf-env.xml", filepath.Join(dir, tree)).CombinedOutput()
		require.NoError(t, err, "%s: %s", tree, out)
		require.Contains(t, string(out), "OVF ENV")
		text, err := os.ReadFile(filepath.Join(dir, tree))
		require.NoError(t, err)
		var env struct {
			XMLName    xml.Name `xml:"http://schemas.dmtf.org/ovf/environment/1 Environment"`
			Properties []struct {
				Key   string `xml:"http://schemas.dmtf.org/ovf/environment/1 key,attr"`
				Value string `xml:"http://schemas.dmtf.org/ovf/environment/1 value,attr"`
			} `xml:"PropertySection>Property"`
		}
		require.NoError(t, xml.Unmarshal(text, &env))
		require.Equal(t, "[{name gw1} {secret "+secret+"} {port 80} {ssh True} {size s} {alias gw1} {cycle }]", fmt.Sprint(env.Properties))
	}
}

func TestANetworkThatIsAVLANReplacesThoseOfTheSource(t *testing.T) {
	s := &System{NICs: []NIC{{Network: "a", VLAN: 5, Trunk: []string{"1-9"}}, {Network: "b", VLAN: UnknownVLAN}}}
	m := NetworkMap{Given: ParseNetworks([]string{"dmz"}), Known: []string{"lan", "dmz"}, VLANs: []string{"dmz"}}
	got, err := m.connect(s)
	require.NoError(t, err)
	require.Equal(t, []definedNIC{{Network: "dmz"}, {Network: "dmz"}}, got)
	require.Len(t, m.notes(s), 1)
	m.Given = ParseNetworks([]string{"dmz:5"})
	_, err = m.connect(s)
	require.ErrorContains(t, err, "dmz is a VLAN itself")
}
