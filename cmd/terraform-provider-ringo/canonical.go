package main

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"strconv"
	"strings"

	"ringo/api/bundle"
)

// A node accepts several spellings of a value, but reports only one. The
// functions in this file map each spelling to the reported one.

// verbatim returns s unchanged, for texts that a node does not trim.
func verbatim(s string) string { return s }

// canonicalChoice normalises a value that is one of a few keywords.
func canonicalChoice(s string) string { return strings.ToLower(bundle.Trim(s)) }

func canonicalWWN(s string) string { return strings.TrimPrefix(canonicalChoice(s), "0x") }

// canonicalAddress is for IP addresses and prefixes.
func canonicalAddress(s string) string {
	s = bundle.Trim(s)
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.String()
	}
	if a, err := netip.ParseAddr(s); err == nil {
		return a.String()
	}
	return s
}

// canonicalRoute normalises SUBNET via ROUTER, and SUBNET=ROUTER.
func canonicalRoute(s string) string {
	subnet, router, ok := strings.Cut(strings.Replace(s, " via ", "=", 1), "=")
	if !ok {
		return s
	}
	return canonicalAddress(subnet) + " via " + canonicalAddress(router)
}

func canonicalForward(s string) string {
	if f, ok := bundle.ParseForward(bundle.Trim(s)); ok {
		return f.String()
	}
	return s
}

// canonicalSubnet normalises a prefix, which may be written as a single
// address.
func canonicalSubnet(s string) string {
	if p, err := netip.ParsePrefix(bundle.Trim(s)); err == nil {
		return bundle.Peer{Prefix: p.Masked()}.String()
	}
	return canonicalAddress(s)
}

func canonicalMAC(s string) string {
	if a, err := net.ParseMAC(bundle.Trim(s)); err == nil {
		return a.String()
	}
	return bundle.Trim(s)
}

// canonicalLUN normalises SAN/NUMBER.
func canonicalLUN(s string) string {
	san, number, _ := strings.Cut(bundle.Trim(s), "/")
	if n, err := strconv.ParseUint(number, 10, 16); err == nil {
		return fmt.Sprint(san, "/", n)
	}
	return s
}

// canonicalFile normalises the name of a file in the bundle. It leaves a path
// that the node would refuse unchanged.
func canonicalFile(s string) string {
	if volume, ok := strings.CutPrefix(s, "volume:"); ok {
		return "volume:" + bundle.Trim(volume)
	}
	if s == "" || strings.Contains(s, "..") {
		return s
	}
	return path.Clean(s)
}

// canonicalExtraMAC also takes the word any.
func canonicalExtraMAC(s string) string { return strings.ToLower(canonicalMAC(s)) }

// canonicalNICAddress normalises NUMBER=ADDRESS and NUMBER=dhcp.
func canonicalNICAddress(s string) string {
	number, address, ok := strings.Cut(s, "=")
	if !ok {
		return s
	}
	return bundle.Trim(number) + "=" + strings.ToLower(canonicalAddress(address))
}

func withoutSpaces(s string) string { return strings.ReplaceAll(s, " ", "") }
