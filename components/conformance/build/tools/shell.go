package main

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

// shell is sh [-ex] [-c SCRIPT [NAME]|FILE] [ARGUMENT...]; without either it reads its input.
func shell(args []string) error {
	var options []string
	command := false
	for len(args) > 0 && len(args[0]) > 1 && args[0][0] == '-' {
		flags := strings.ReplaceAll(args[0][1:], "c", "")
		command = command || len(flags) < len(args[0])-1
		if flags != "" {
			options = append(options, "-"+flags)
		}
		args = args[1:]
	}
	switch {
	case command && len(args) == 0:
		return errors.New("-c needs a script")
	case command:
		return script(strings.NewReader(args[0]), options, args[min(2, len(args)):])
	case len(args) > 0:
		f, err := os.Open(args[0])
		if err != nil {
			return err
		}
		defer f.Close()
		return script(f, options, args[1:])
	}
	return interactive(options)
}

// interactive runs each line of the input as it arrives, because kubectl exec -i may keep the input open.
func interactive(options []string) error {
	runner, err := newRunner(options, nil)
	if err != nil {
		return err
	}
	parser := syntax.NewParser()
	var last error
	for statements, err := range parser.InteractiveSeq(os.Stdin) {
		if err != nil {
			return err
		}
		if parser.Incomplete() {
			continue
		}
		for _, s := range statements {
			if last = exitStatus(runner.Run(context.Background(), s)); runner.Exited() {
				return last
			}
		}
	}
	return last
}

// builtin is a command that the shell has itself.
func builtin(name string) tool {
	return func(args []string) error {
		return script(strings.NewReader(name+` "$@"`), nil, args)
	}
}

func script(text io.Reader, options, args []string) error {
	parsed, err := syntax.NewParser().Parse(text, "sh")
	if err != nil {
		return err
	}
	runner, err := newRunner(options, args)
	if err != nil {
		return err
	}
	return exitStatus(runner.Run(context.Background(), parsed))
}

func newRunner(options, args []string) (*interp.Runner, error) {
	return interp.New(interp.StdIO(os.Stdin, os.Stdout, os.Stderr), interp.OpenHandler(open),
		interp.Params(slices.Concat(options, []string{"--"}, args)...))
}

func exitStatus(err error) error {
	if code, ok := errors.AsType[interp.ExitStatus](err); ok {
		return status(code)
	}
	return err
}

// open says in BusyBox's words why a file is not to be had: a test of read-only containers compares them.
func open(ctx context.Context, path string, flag int, mode os.FileMode) (io.ReadWriteCloser, error) {
	f, err := interp.DefaultOpenHandler()(ctx, path, flag, mode)
	if e, ok := errors.AsType[*os.PathError](err); ok {
		what, reason := ": can't open", e.Err.Error()
		if flag&os.O_CREATE != 0 {
			what = ": can't create"
		}
		err = &os.PathError{Op: os.Args[0] + what, Path: path, Err: errors.New(strings.ToUpper(reason[:1]) + reason[1:])}
	}
	return f, err
}
