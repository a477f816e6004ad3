// The tests of the public API.
package kathikon_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// nodeProgram returns the absolute path of kathikond. A relative setting starts at the repository's root.
func nodeProgram() string {
	program := "build/release/kathikond"
	if build := os.Getenv("KTH_BUILD"); build != "" {
		program = filepath.Join(build, "kathikond")
	}
	if named := os.Getenv("KATHIKOND"); named != "" {
		program = named
	}
	if filepath.IsAbs(program) {
		return program
	}
	return must(filepath.Abs(filepath.Join("../../../..", program)))
}

// TestMain runs the tests with the node that make built, and without the caller's settings.
func TestMain(m *testing.M) {
	program := nodeProgram()
	if _, err := os.Stat(program); err != nil {
		fmt.Fprintf(os.Stderr, "%s does not exist: run make in the repository's root, or set KATHIKOND\n", program)
		os.Exit(1)
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "KATHIKON_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("KATHIKOND", program)
	os.Setenv("KATHIKON_TIMEOUT", fmt.Sprintf("%.0fs", scaled(30*time.Second).Seconds()))
	os.Exit(m.Run())
}
