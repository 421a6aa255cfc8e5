#!/bin/sh
# Makes internal/pcinames/names.gz from a pci.ids, such as that of Debian's package. It keeps all vendors, and
# the products of those that x86-64 servers and PCs commonly have. Name the version in internal/pcinames/LICENSE.
#
# usage: scripts/pcinames.sh /usr/share/misc/pci.ids
set -eu

VENDORS="1000 1002 1022 1028 102b 103c 1077 10b5 10de 10df 10ec 10ee 1103 1137 1179 117c 11ab 11f8 1234 126f 1344 13c1
	1414 1425 144d 14c3 14e4 1590 15ad 15b3 15b7 177d 17aa 17cb 17d3 1912 1924 1969 197b 1987 19a2 19e5 1a03 1ac1 1af4 1b21
	1b36 1b4b 1b73 1b96 1bb1 1c58 1c5c 1cc1 1d0f 1d6a 1d94 1d97 1dd8 1e0f 1e49 1e4b 1e60 025e 2646 8086 8088 80ee 9005 c0a9"

awk -v vendors="$(echo $VENDORS)" '
	/^C / { exit }
	/^[0-9a-f]/ { keep = index(vendors, $1) }
	/^[0-9a-f]/ || keep && /^\t[0-9a-f]/ { sub(/  /, ""); print }
' "${1:?usage: $0 PCI.IDS}" | gzip -9n >"$(dirname "$0")/../internal/pcinames/names.gz"
