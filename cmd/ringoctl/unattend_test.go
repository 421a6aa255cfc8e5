package main

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestCloneOfATemplateGetsAnAnswerFile(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	s.AddDesktop("desk")
	ok(t, "vm", "stop", "desk")
	ok(t, "vm", "template", "desk")
	body := "\r\n<unattend xmlns=\"urn:schemas-microsoft-com:unattend\">\r\n" + strings.Repeat("\t<Value a=\"b: c, d\">pä$$ - #1</Value> \r\n", 1400) + "</unattend>\r\n"
	var saved []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF<?xml version=\"1.0\" encoding=\"utf-16\"?>" + body)) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	for text, why := range map[string]string{
		"<unattend>p\xe4ss</unattend>": "neither UTF-8 nor UTF-16", "<unattend>\n<a>b&c</a>": "line 2 is not well-formed", "<html/>": "root element",
	} {
		file := write(t, text)
		refused(t, why, "vm", "create", "pc", "--from", "desk", "--unattend", file)
		refused(t, "--unattend "+file, "vm", "create", "pc", "--from", "desk", "--unattend", file)
	}
	ok(t, "vm", "create", "pc", "--from", "desk", "--unattend", write(t, string(saved)), "--start")
	drive, image := s.Drive("pc", len(s.FindVM("pc").Definition().CDROMs)), ""
	for n := range byte(200) {
		image += string(drive.Sector(n))
	}
	require.True(t, strings.Contains(image, `<?xml version="1.0" encoding="utf-8"?>`+strings.ReplaceAll(body, "\r", "")), "the text")
	require.True(t, strings.Contains(image, strings.Join(strings.Split("Autounattend.xml", ""), "\x00")), "its Joliet name")
}

func TestAddressesOfOtherNICs(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	s.AddDesktop("desk")
	ok(t, "vm", "stop", "desk")
	ok(t, "vm", "set", "desk", "--add-nic", "lan", "--add-nic", "lan")
	refused(t, "has no NIC 5", "vm", "set", "desk", "cloud-init.nic-addresses=5=dhcp")
	refused(t, "such as 1=10.0.0.7/24", "vm", "set", "desk", "cloud-init.nic-addresses=1=10.0.0.7")
	ok(t, "vm", "set", "desk", "cloud-init.search=example.org,example.net", "cloud-init.nic-addresses=1=10.0.0.7/24,1=dhcp", "keyboard=de")
	ok(t, "vm", "start", "desk")
	c := s.FindVM("desk").Definition().CloudInit
	require.Equal(t, []string{"example.org", "example.net"}, c.Search)
	require.Len(t, c.NICAddresses, 2)
}
