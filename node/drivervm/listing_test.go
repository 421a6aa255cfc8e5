package drivervm

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// board is a file of testdata/boards, whose README has the format.
type board struct {
	name      string
	machine   *pcitest.Machine
	functions map[string]listed // by address
}

// listed is a function, with what Linux has made of it.
type listed struct {
	*pcitest.Function
	id, name, driver, group string
}

func readBoards(t *testing.T) (all []*board) {
	files, _ := filepath.Glob("testdata/boards/*.txt")
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		head, body, _ := strings.Cut(string(text), "\n\n")
		b := &board{machine: pcitest.New(), functions: map[string]listed{}}
		b.name, _, _ = strings.Cut(strings.TrimPrefix(head, "machine: "), "\n")
		if strings.Contains(head, "capabilities: hidden") {
			b.name += " †"
		}
		for line := range strings.Lines(body) {
			require.NoError(t, b.plug(line), "%s: %s", file, line)
		}
		all = append(all, b)
	}
	return all
}

func (b *board) plug(line string) error {
	const headerType, secondaryBus = 0x0e, 0x19
	var a pci.Address
	var vendor, product uint16
	var class uint32
	if _, err := fmt.Sscanf(line, "%x:%x.%x %x:%x %x", &a.Bus, &a.Device, &a.Function, &vendor, &product, &class); err != nil {
		return err
	}
	line, name, _ := strings.Cut(line, "|")
	words := strings.Fields(line)
	f := listed{Function: pcitest.NewFunction(vendor, product, class), id: words[1], name: strings.TrimSpace(name)}
	for _, word := range words[3:] {
		key, value, _ := strings.Cut(word, "=")
		number, _ := strconv.ParseUint(value, 16, 8)
		switch key {
		case "bus":
			f.Config[headerType], f.Config[secondaryBus] = 1, byte(number)
		case "endpoint", "root", "to-pci":
			f.AddExpress(map[string]byte{"root": 4, "to-pci": 7}[key], slices.Contains(words, "flr"))
		case "flr":
		case "d3":
			f.AddCapability(pci.CapPower, make([]byte, 6))
		case "acs":
			f.AddExtended(0x0d, byte(number), 0, 0, 0)
		case "msi":
			f.AddMSI()
		case "msix":
			f.AddMSIX(1, 2)
		case "sata":
			f.AddCapability(0x12, make([]byte, 6))
		case "group":
			f.group = value
		case "linux":
			f.driver = value
		default:
			return fmt.Errorf("unknown word %q", word)
		}
	}
	b.machine.Plug(a, f.Function)
	b.functions[a.String()] = f
	if a.Function != 0 {
		a.Function = 0
		b.functions[a.String()].Config[headerType] |= 0x80
	}
	return nil
}
