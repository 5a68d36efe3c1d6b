// Command fingerprint prints hashes of what the planner does and reports in 300 simulated clusters. Compare them before and after a change
// that must not change the behaviour, such as a rename.
package main

import (
	"fmt"
	"os"

	"baton/internal/testkit/coresim"
)

func main() {
	sum, err := coresim.Fingerprint(300)
	if err != nil {
		fmt.Fprintln(os.Stderr, "fingerprint:", err)
		os.Exit(1)
	}
	fmt.Printf("actions %016x\nreports %016x\n", sum.Actions, sum.Reports)
}
