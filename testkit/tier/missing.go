package tier

import "os"

// Failer is the part of testing.TB that Missing needs.
type Failer interface {
	Skipper
	Fatal(args ...any)
}

// Missing ends a test that lacks something which scripts/install.sh installs. Under make,
// which sets RINGO_REQUIRE_QEMU=1, the test fails; otherwise it is skipped.
func Missing(t Failer, why ...any) {
	t.Helper()
	if os.Getenv("RINGO_REQUIRE_QEMU") == "1" {
		t.Fatal(why...)
	} else {
		t.Skip(why...)
	}
}
