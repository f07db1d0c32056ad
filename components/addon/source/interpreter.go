package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// The interpreter is a child process that runs kustomize. It has an empty environment, and can use only its standard
// streams. It reads the directory of one kustomization, requests files from its parent, and writes one result.

// InterpreterName is the process name under which a binary that reads add-ons must call Interpret.
const InterpreterName = "clusterctl-interpreter"

// interpreterFlag is the only argument. A binary that does not call Interpret rejects it as an unknown flag.
const interpreterFlag = "--interpret"

// reply is a message from the interpreter. The first one without a file request is the last.
type reply struct {
	File   *fileRequest
	Result kustomized
	Error  string
}

// interpret builds the kustomization of a directory in a new interpreter.
func interpret(ctx context.Context, dir string) (result kustomized, err error) {
	self, err := os.Executable()
	if err != nil {
		return result, fmt.Errorf("cannot start the interpreter: %w", err)
	}
	var stderr strings.Builder
	child := exec.CommandContext(ctx, self)
	child.Args, child.Env, child.Stderr = []string{InterpreterName, interpreterFlag}, []string{}, &stderr
	in, inErr := child.StdinPipe()
	out, outErr := child.StdoutPipe()
	if err = errors.Join(inErr, outErr); err == nil {
		err = child.Start()
	}
	if err != nil {
		return result, fmt.Errorf("cannot start the interpreter: %w", err)
	}
	last, err := converse(json.NewEncoder(in), json.NewDecoder(out), dir)
	_ = child.Process.Kill() // It may have exited.
	exit := child.Wait()
	switch {
	case ctx.Err() != nil:
		return result, ctx.Err()
	case err != nil:
		reason, _, _ := strings.Cut(stderr.String(), "\n")
		return result, fmt.Errorf("the interpreter stopped without a result (%v, %v): %s", err, exit, reason)
	case last.Error != "":
		return result, errors.New(last.Error)
	}
	return last.Result, nil
}

// converse sends the directory, and answers file requests until the result arrives.
func converse(to *json.Encoder, from *json.Decoder, dir string) (reply, error) {
	for next := any(dir); ; {
		var r reply
		err := to.Encode(next)
		if err == nil {
			err = from.Decode(&r)
		}
		if err != nil || r.File == nil {
			return r, err
		}
		next = r.File.answer()
	}
}

// Interpret is the main function of the interpreter. It returns the exit code.
func Interpret(args []string, in io.Reader, out io.Writer) int {
	if len(args) != 1 || args[0] != interpreterFlag {
		return 2
	}
	_ = confine() // Without seccomp, kustomize still has no PATH and no HTTP client.
	from, to := json.NewDecoder(in), json.NewEncoder(out)
	var dir string
	if from.Decode(&dir) != nil {
		return 2
	}
	var last reply
	var err error
	if last.Result, err = kustomize(dir, filesFrom(to, from)); err != nil {
		last.Error = err.Error()
	}
	if to.Encode(last) != nil {
		return 1
	}
	return 0
}
