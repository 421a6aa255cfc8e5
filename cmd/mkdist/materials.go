package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// material is something that others have made, and that a release contains or is built with.
type material struct {
	name, version string
	kind          string // the type of its package URL, with its namespace; empty if it has none
	isTool        bool
}

// materials lists what the licences are about, with versions, and the tools.
func materials() (all []material, err error) {
	for _, find := range []func() ([]material, error){goMaterials, pageMaterials, debianMaterials, tpmMaterials, tools} {
		some, err := find()
		if err != nil {
			return nil, fmt.Errorf("the bill of materials: %w", err)
		}
		all = append(all, some...)
	}
	return all, nil
}

// parseMaterials reads lines that begin with a name and a version.
func parseMaterials(kind, text string) (all []material) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) >= 2 {
			all = append(all, material{name: words[0], version: words[1], kind: kind})
		}
	}
	return all
}

func goMaterials() ([]material, error) {
	linked, err := modules()
	if err != nil {
		return nil, err
	}
	ofProvider, err := goCommand("cmd/terraform-provider-ringo", "linux", "list", "-deps", "-f", moduleForm, ".")
	if err != nil {
		return nil, err
	}
	version, err := goCommand(".", "linux", "env", "GOVERSION")
	if err != nil {
		return nil, err
	}
	lines := append(append(linked, ofProvider...), "stdlib "+strings.TrimPrefix(version[0], "go"))
	return parseMaterials("golang", strings.Join(lines, "\n")), nil
}

// pageMaterials lists the libraries that the page is bundled with, and those that it loads.
func pageMaterials() (all []material, err error) {
	text, err := os.ReadFile("frontend/web/package-lock.json")
	if err != nil {
		return nil, err
	}
	var lock struct {
		Packages map[string]struct{ Version string }
	}
	if err := json.Unmarshal(text, &lock); err != nil {
		return nil, err
	}
	for _, name := range []string{"preact", "uplot", "yaml", "esbuild"} {
		all = append(all, material{name: name, version: lock.Packages["node_modules/"+name].Version, kind: "npm", isTool: name == "esbuild"})
	}
	for _, folder := range []string{"xterm", "novnc"} {
		text, err := os.ReadFile("frontend/web/static/" + folder + "/VERSION")
		if err != nil {
			return nil, err
		}
		for word := range strings.FieldsSeq(string(text)) {
			at := strings.LastIndex(word, "@")
			all = append(all, material{name: word[:at], version: word[at+1:], kind: "npm"})
		}
	}
	return all, nil
}

// debianMaterials lists the guests' firmware, the demonstration's kernel, the parts of the driver pack, and GRUB.
func debianMaterials() ([]material, error) {
	firmware, err := scriptVariable("scripts/install.sh", "FIRMWARE")
	if err != nil {
		return nil, err
	}
	kernel, err := os.ReadFile("build/cache/vmlinuz-cloud.version")
	if err != nil {
		return nil, err
	}
	pack, err := os.ReadFile("build/cache/drivers/packages")
	if err != nil {
		return nil, err
	}
	grub, err := exec.Command("dpkg-query", "--show", "grub-pc-bin", "grub-efi-amd64-bin").Output()
	if err != nil {
		return nil, fmt.Errorf("the version of GRUB's packages: %w", err)
	}
	_, kernelPackage, _ := strings.Cut(strings.TrimSpace(string(kernel)), " ")
	lines := []string{strings.NewReplacer(" ", "\n", "=", " ").Replace(firmware), strings.ReplaceAll(kernelPackage, "_", " "), string(pack), string(grub)}
	return parseMaterials("deb/debian", strings.Join(lines, "\n")), nil
}

// tpmMaterials lists the module with the reference implementation of TPM 2.0, and its translator.
func tpmMaterials() ([]material, error) {
	module, err := scriptVariable("scripts/tpm.sh", "MODULE")
	if err != nil {
		return nil, err
	}
	translator, err := scriptVariable("scripts/install.sh", "WASM2GO")
	name, version, _ := strings.Cut(module, "@")
	return []material{
		{name: name, version: version, kind: "golang"},
		{name: "github.com/ncruces/wasm2go", version: translator, kind: "golang", isTool: true},
	}, err
}

func tools() ([]material, error) {
	list, err := exec.Command("scripts/release-tools.sh", "list").Output()
	all := parseMaterials("", string(list))
	for i := range all {
		all[i].isTool = true
	}
	return all, err
}

// scriptVariable returns the value with which a script pins something.
func scriptVariable(script, name string) (string, error) {
	text, err := os.ReadFile(script)
	if err != nil {
		return "", err
	}
	m := regexp.MustCompile(`(?m)^` + name + `="?([^"\n]+)"?$`).FindSubmatch(text)
	if m == nil {
		return "", fmt.Errorf("%s does not set %s", script, name)
	}
	return string(m[1]), nil
}
