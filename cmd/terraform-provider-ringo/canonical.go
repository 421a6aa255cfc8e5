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

// The functions of this file map the spellings that a node takes for a value to the one that it reports.

// verbatim is for a text that a node does not trim.
func verbatim(s string) string { return s }

// canonicalChoice is for one of a few words.
func canonicalChoice(s string) string { return strings.ToLower(bundle.Trim(s)) }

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

// canonicalRoute is for SUBNET via ROUTER, and SUBNET=ROUTER.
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

// canonicalSubnet is for a prefix that may be written as a single address.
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

// canonicalLUN is for SAN/NUMBER.
func canonicalLUN(s string) string {
	san, number, _ := strings.Cut(bundle.Trim(s), "/")
	if n, err := strconv.ParseUint(number, 10, 16); err == nil {
		return fmt.Sprint(san, "/", n)
	}
	return s
}

// canonicalFile is for a file of the bundle. It keeps a path that the node refuses.
func canonicalFile(s string) string {
	if volume, ok := strings.CutPrefix(s, "volume:"); ok {
		return "volume:" + bundle.Trim(volume)
	}
	if s == "" || strings.Contains(s, "..") {
		return s
	}
	return path.Clean(s)
}
