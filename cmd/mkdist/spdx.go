package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// spdxDocument is a bill of materials in SPDX 2.3.
type spdxDocument struct {
	Version       string             `json:"spdxVersion"`
	DataLicense   string             `json:"dataLicense"`
	ID            string             `json:"SPDXID"`
	Name          string             `json:"name"`
	Namespace     string             `json:"documentNamespace"`
	Creation      spdxCreation       `json:"creationInfo"`
	Packages      []spdxPackage      `json:"packages"`
	Relationships []spdxRelationship `json:"relationships"`
}

type spdxCreation struct {
	Created  string   `json:"created"`
	Creators []string `json:"creators"`
}

type spdxPackage struct {
	ID            string          `json:"SPDXID"`
	Name          string          `json:"name"`
	Version       string          `json:"versionInfo"`
	Download      string          `json:"downloadLocation"`
	FilesAnalyzed bool            `json:"filesAnalyzed"`
	Checksums     []spdxChecksum  `json:"checksums,omitempty"`
	References    []spdxReference `json:"externalRefs,omitempty"`
}

type spdxChecksum struct {
	Algorithm string `json:"algorithm"`
	Value     string `json:"checksumValue"`
}

type spdxReference struct {
	Category string `json:"referenceCategory"`
	Type     string `json:"referenceType"`
	Locator  string `json:"referenceLocator"`
}

type spdxRelationship struct {
	From string `json:"spdxElementId"`
	Type string `json:"relationshipType"`
	To   string `json:"relatedSpdxElement"`
}

const (
	spdxRoot    = "SPDXRef-DOCUMENT"
	spdxRelease = "SPDXRef-Ringo"
	// spdxUnknown stands for where a package is downloaded. Its package URL says that, for any mirror.
	spdxUnknown = "NOASSERTION"
)

// billOfMaterials describes a release with its files, and what those are made of.
func (r *release) billOfMaterials(files []product, all []material) ([]byte, error) {
	d := spdxDocument{
		Version: "SPDX-2.3", DataLicense: "CC0-1.0", ID: spdxRoot, Name: "ringo-" + r.version,
		Creation:      spdxCreation{Created: r.at.Format(time.RFC3339), Creators: []string{"Tool: mkdist-" + r.version}},
		Packages:      []spdxPackage{{ID: spdxRelease, Name: "ringo", Version: r.version, Download: spdxUnknown}},
		Relationships: []spdxRelationship{{spdxRoot, "DESCRIBES", spdxRelease}},
	}
	add := func(p spdxPackage, isTool bool) {
		p.ID, p.Download = fmt.Sprint("SPDXRef-Package-", len(d.Packages)), spdxUnknown
		d.Packages = append(d.Packages, p)
		if isTool {
			d.Relationships = append(d.Relationships, spdxRelationship{p.ID, "BUILD_TOOL_OF", spdxRelease})
		} else {
			d.Relationships = append(d.Relationships, spdxRelationship{spdxRelease, "CONTAINS", p.ID})
		}
	}
	for _, f := range files {
		add(spdxPackage{Name: f.name, Version: r.version, Checksums: []spdxChecksum{{"SHA256", fmt.Sprintf("%x", sha256.Sum256(f.data))}}}, false)
	}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b material) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name), cmp.Compare(a.version, b.version))
	})
	for _, m := range slices.Compact(all) {
		p := spdxPackage{Name: m.name, Version: m.version}
		if m.kind != "" {
			p.References = []spdxReference{{"PACKAGE-MANAGER", "purl", m.packageURL()}}
		}
		add(p, m.isTool)
	}
	// The namespace must be unique. One that depends on the content is, and stays the same in a rebuild.
	content, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	d.Namespace = fmt.Sprintf("urn:ringo:spdx:%x", sha256.Sum256(content))
	text, err := json.MarshalIndent(d, "", "  ")
	return append(text, '\n'), err
}

// packageURL names a material as scanners for vulnerabilities expect.
func (m material) packageURL() string {
	return fmt.Sprintf("pkg:%s/%s@%s", m.kind, strings.ReplaceAll(m.name, "@", "%40"), url.QueryEscape(m.version))
}
