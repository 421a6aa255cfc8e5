package x86

// ValidPAT reports whether each of the eight entries of v is a memory type, as WRMSR to IA32_PAT and
// a VM entry require (SDM volume 3A, table "Memory Types That Can Be Encoded With PAT").
func ValidPAT(v uint64) bool {
	for ; v != 0; v >>= 8 {
		if t := v & 0xFF; t > 7 || t == 2 || t == 3 {
			return false
		}
	}
	return true
}
