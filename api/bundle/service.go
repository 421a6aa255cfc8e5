package bundle

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Service is a protocol with its ports, which a firewall rule allows or denies.
type Service struct {
	Name string // in the syntax of ringo.yaml, in lower case
	// Ranges lists the traffic that the service matches. It is empty for the
	// service "any".
	Ranges []ServiceRange
}

// ServiceRange is a range of destination ports or ICMP types of one IP
// protocol. It includes First and Last.
type ServiceRange struct {
	Protocol    uint8
	First, Last uint16
}

const (
	protocolICMP   = 1
	protocolTCP    = 6
	protocolUDP    = 17
	protocolICMPv6 = 58

	expectedService = "a service such as https, tcp/443, udp/5000-5010, tcp, ping, icmp, gre, esp, proto/112 or any"
)

// protocols maps the protocol names that rules may use to IP protocol numbers.
var protocols = map[string]uint8{"tcp": protocolTCP, "udp": protocolUDP, "igmp": 2, "gre": 47, "esp": 50, "ospf": 89, "vrrp": 112, "sctp": 132}

// namedServices maps the names that rules may use to the ports that IANA has registered for them. Stored rules have
// these names, so an entry never changes: that would open or close a port at an update.
var namedServices = map[string][]ServiceRange{
	"dns":        {udpPort(53), tcpPort(53)},
	"ntp":        {udpPort(123)},
	"ssh":        {tcpPort(22)},
	"rdp":        {tcpPort(3389), udpPort(3389)},
	"winrm":      {{protocolTCP, 5985, 5986}},
	"http":       {tcpPort(80)},
	"https":      {tcpPort(443), udpPort(443)}, // HTTP/3 uses UDP
	"smtp":       {tcpPort(25)},
	"submission": {tcpPort(465), tcpPort(587)},
	"imaps":      {tcpPort(993)},
	"kerberos":   {tcpPort(88), udpPort(88)},
	"ldap":       {tcpPort(389), udpPort(389)},
	"ldaps":      {tcpPort(636)},
	"smb":        {tcpPort(445)},
	"nfs":        {tcpPort(2049)},
	"iscsi":      {tcpPort(3260)},
	"snmp":       {udpPort(161)},
	"syslog":     {udpPort(514)},
	"mysql":      {tcpPort(3306)},
	"postgresql": {tcpPort(5432)},
	"mssql":      {tcpPort(1433)},
}

// ServiceNames returns the names that stand for well-known ports, in alphabetical order.
func ServiceNames() []string { return slices.Sorted(maps.Keys(namedServices)) }

func tcpPort(port uint16) ServiceRange { return ServiceRange{protocolTCP, port, port} }
func udpPort(port uint16) ServiceRange { return ServiceRange{protocolUDP, port, port} }

func wholeProtocol(number uint8) ServiceRange { return ServiceRange{number, 0, 0xFFFF} }

// ParseService parses a service as it is written in a firewall rule, such as
// tcp/22.
func ParseService(text string) (Service, error) {
	s := Service{Name: strings.ToLower(strings.TrimSpace(text))}
	name, ports, hasPorts := strings.Cut(s.Name, "/")
	from, to, isRange := strings.Cut(ports, "-")
	if !isRange {
		to = from
	}
	first, badFirst := strconv.ParseUint(from, 10, 16)
	last, badLast := strconv.ParseUint(to, 10, 16)
	numeric := badFirst == nil && badLast == nil && first <= last
	switch number, known := protocols[name]; {
	case s.Name == wordAny:
	case s.Name == "ping":
		s.Ranges = []ServiceRange{{protocolICMP, 8, 8}, {protocolICMPv6, 128, 128}}
	case s.Name == "icmp":
		s.Ranges = []ServiceRange{wholeProtocol(protocolICMP), wholeProtocol(protocolICMPv6)}
	case namedServices[s.Name] != nil:
		s.Ranges = slices.Clone(namedServices[s.Name])
	case known && !hasPorts:
		s.Ranges = []ServiceRange{wholeProtocol(number)}
	case name == "proto" && numeric && !isRange && first <= 255:
		s.Ranges = []ServiceRange{wholeProtocol(uint8(first))}
	case (number == protocolTCP || number == protocolUDP) && numeric && first > 0:
		s.Ranges = []ServiceRange{{number, uint16(first), uint16(last)}}
	default:
		return s, fmt.Errorf("found %s, expected %s", quote(text), expectedService)
	}
	return s, nil
}

// services reads the value of allow or deny.
func (f field) services() (all []Service) {
	for _, e := range f.items(expectedService) {
		if text, ok := e.scalar(expectedService); ok {
			s, err := ParseService(text)
			if err != nil {
				e.problem(ErrValue, "%v", err)
			}
			all = append(all, s)
		}
	}
	return all
}
