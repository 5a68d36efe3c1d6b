// Command fingerprint prints hashes of what the planner does and reports in simulated clusters. Compare them before and after a change
// that must not change the behaviour, such as a rename.
package main

import (
	"flag"
	"fmt"
	"os"

	"baton/testbed/planner/coresim"
)

func main() {
	seeds := flag.Uint64("seeds", 300, "the number of seeds")
	flag.Parse()
	sum, err := coresim.Fingerprint(*seeds)
	fmt.Printf("actions %016x\nreports %016x\n", sum.Actions, sum.Reports)
	if err != nil {
		fmt.Fprintln(os.Stderr, "fingerprint:", err)
		os.Exit(1)
	}
}
