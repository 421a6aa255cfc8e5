package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func parseCPUKeys(keys string) (*VM, error) {
	return new(Bundle).ParseVM([]byte("name: a\nmemory: 64M\nfirmware: bios\n" + keys))
}

func TestPinsAreStoredInOneForm(t *testing.T) {
	for _, text := range []string{"2,4-6,1,1", "[2, 4, 5-6, 1, 1]", "2, 4 - 5, 6, 1-1, 1"} {
		v, err := parseCPUKeys("vcpus: 6\nvcpus-max: 8\ncpu-pins: " + text)
		require.NoError(t, err, text)
		require.EqualValues(t, "2,4-6,1,1", v.CPUPins)
		require.Equal(t, []int{2, 4, 5, 6, 1, 1, 2, 4}, v.PinOfEachVCPU())
		require.Equal(t, 7, v.CPUPins.Needs())
	}
}

func TestAReservationIsSpreadOverThePins(t *testing.T) {
	v, err := parseCPUKeys("vcpus: 3\nvcpus-max: 4\ncpu-pins: 5,0\ncpu-reservation: 100%")
	require.NoError(t, err)
	require.Equal(t, map[int]int{5: 67, 0: 34}, v.PinnedReservation())
}

func TestCPUKeysMustFitTheVCPUs(t *testing.T) {
	for keys, want := range map[string]string{
		"vcpus: 6\ncores-per-socket: 3":               "",
		"vcpus: 6\nvcpus-max: 8\ncores-per-socket: 3": "",
		"vcpus: 3\nvcpus-max: 8\ncores-per-socket: 4": "",
		"vcpus: 2\ncpu-reservation: 200":              "",
		"cpu-pins: 0":                                 "",

		"vcpus: 6\ncores-per-socket: 4":               "found 4, expected a divisor of vcpus, which is 6",
		"vcpus: 7\nvcpus-max: 8\ncores-per-socket: 3": "or of vcpus-max, which is 8",
		"vcpus: 2\ncpu-reservation: 201":              "at most 100 for each vCPU, which is 200",
		"cpu-cap: 20\ncpu-reservation: 21":            "at most cpu-cap, which is 20",
		"vcpus: 2\ncpu-pins: 3\ncpu-reservation: 150": "150 % of it fall on CPU 3",
		"vcpus: 2\ncpu-pins: 0-2":                     "it names 3 CPUs",
		"cpu-pins: 512":                               "expected a CPU from 0 to 511",
		"cpu-pins: 3-2":                               "expected a CPU from 0 to 511",
		"cpu-pins: -1":                                "expected a CPU from 0 to 511",
		"cpu-pins: all":                               "expected a CPU from 0 to 511",
		"cpu-pins:":                                   "found nothing",
	} {
		_, err := parseCPUKeys(keys)
		if want == "" {
			require.NoError(t, err, keys)
		} else {
			require.ErrorContains(t, err, want, keys)
		}
	}
}
