// Command cp replaces a file with a copy of another. The init containers of the test cluster's CNI run it.
//
//	cp SOURCE TARGET
package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "cp:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: cp SOURCE TARGET")
	}
	info, err := os.Stat(args[0])
	if err != nil {
		return err
	}
	data, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	// The container runtime must never read or run a partial file.
	staged := args[1] + ".new"
	if err := os.WriteFile(staged, data, info.Mode().Perm()); err != nil {
		return err
	}
	return os.Rename(staged, args[1])
}
