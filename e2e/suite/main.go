// Command suite runs the tests of one build tag, without the unit tests that share their packages.
//
//	go run ./e2e/suite [-list] [-run PATTERN] TAG [GO TEST FLAGS]
package main

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	list := flag.Bool("list", false, "print the tests and do not run them")
	pattern := flag.String("run", "", "select tests and subtests, like go test -run")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: suite [-list] [-run PATTERN] TAG [GO TEST FLAGS]")
		os.Exit(2)
	}
	packages, err := findTests(".", flag.Arg(0))
	if err == nil {
		packages, err = selectTests(packages, *pattern)
	}
	switch {
	case err != nil:
	case *list:
		printTests(packages)
	default:
		err = runTests(packages, flag.Arg(0), flag.Args()[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

func printTests(packages []testPackage) {
	for _, p := range packages {
		for _, name := range p.tests {
			fmt.Println(p.dir, name)
		}
	}
}
