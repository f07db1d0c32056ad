// Command suite runs the tests of one build tag, without the unit tests that share their packages.
//
//	go run ./e2e/suite [FLAGS] TAG [GO TEST FLAGS]
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"time"
)

type options struct {
	tag, pattern, recordDir string
	goFlags                 []string
	list, resume, status    bool
	shard                   shard
	budget                  time.Duration
}

func main() {
	var o options
	flag.BoolVar(&o.list, "list", false, "print the tests and do not run them")
	flag.StringVar(&o.pattern, "run", "", "select tests and subtests, like go test -run")
	flag.StringVar(&o.recordDir, "record", "", "store the results in this `directory`")
	flag.BoolVar(&o.resume, "resume", false, "omit the tests that have passed on this source tree")
	flag.BoolVar(&o.status, "status", false, "print what the record lacks, and run nothing")
	flag.DurationVar(&o.budget, "budget", 0, "start no test that is expected to end after this `time`")
	flag.Func("shard", "run only this `part` of the tests, such as 1/3", o.shard.parse)
	flag.Parse()
	if flag.NArg() == 0 || o.budget < 0 || o.recordDir == "" && (o.resume || o.status || o.budget > 0 || o.shard.of > 0) {
		fmt.Fprintln(os.Stderr, "usage: suite [-list] [-run PATTERN] [-record DIR [-resume] [-status] [-shard N/M] [-budget TIME]] TAG [GO TEST FLAGS]")
		os.Exit(2)
	}
	o.tag, o.goFlags = flag.Arg(0), flag.Args()[1:]
	if err := run(o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

func run(o options, out io.Writer) error {
	all, err := findTests(".", o.tag)
	if err != nil {
		return err
	}
	selected, err := selectTests(all, o.pattern)
	switch {
	case err != nil:
		return err
	case o.list:
		return printTests(o.shard.tests(selected), out)
	case o.recordDir != "":
		return runRecorded(o, all, selected, out)
	}
	return runTests(selected, o.tag, o.goFlags)
}

func printTests(tests []testID, out io.Writer) error {
	for _, id := range tests {
		if _, err := fmt.Fprintln(out, id); err != nil {
			return err
		}
	}
	return nil
}
