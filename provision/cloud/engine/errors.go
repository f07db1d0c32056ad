package engine

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"

	"clusterctl/provision/remedy"
)

// PassphraseError says that the passphrase of the state is wrong or gone. Nothing was made.
type PassphraseError struct {
	Path    string
	Missing bool
}

func (e *PassphraseError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *PassphraseError) Explain() remedy.Problems {
	if e.Missing {
		return remedy.Problems{remedy.Problemf("the Pulumi state is encrypted, and its passphrase file %s is missing", e.Path).
			With(remedy.Do("restore the file from a backup, or set PULUMI_CONFIG_PASSPHRASE"))}
	}
	return remedy.Problems{remedy.Problemf("the passphrase of the Pulumi state is incorrect, and nothing was changed").
		With(remedy.Do("restore %s from a backup, or set the correct passphrase in PULUMI_CONFIG_PASSPHRASE", e.Path))}
}

// ExitCode is the contract's code for what is refused.
func (e *PassphraseError) ExitCode() int { return 3 }

// PluginError says that the engine lacks the cloud's plugin and could not fetch it.
type PluginError struct {
	Name, Version string
	Home, CLI     string // where plugins are kept, and what installs them
	Text          string // what the engine says
}

func (e *PluginError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *PluginError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("cannot download the Pulumi plugin that manages this cloud: %s", e.Text).
		With(remedy.Do("install the plugin (add --file ARCHIVE if this machine is offline)").Run("env", "PULUMI_HOME="+e.Home, e.CLI, "plugin", "install", "resource", e.Name, e.Version))}
}

// noPlugin is how the engine says which plugin it has not, whether it may fetch it or not.
var noPlugin = regexp.MustCompile(`resource plugin 'pulumi-resource-([\w-]+)'.* at version (v[\w.+-]+\w)`)

// lacks tells of a plugin that the engine has not.
func (e *Engine) lacks(text string) (*PluginError, bool) {
	m := noPlugin.FindStringSubmatch(text)
	if m == nil {
		return nil, false
	}
	line := lineWith(text, m[0])
	if _, after, ok := strings.Cut(line, "error: "); ok {
		line = after
	}
	return &PluginError{Name: m[1], Version: m[2], Home: e.o.Home, CLI: e.cli.path, Text: line}, true
}

// CredentialsError says that the cloud does not let us in.
type CredentialsError struct{ Text string }

func (e *CredentialsError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *CredentialsError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("cannot authenticate to the cloud: %s", e.Text).With(remedy.Do("set or renew the cloud credentials, and run the same command again"))}
}

// ExitCode is the contract's code for a host, here the cloud, that refuses.
func (e *CredentialsError) ExitCode() int { return 4 }

// FailedError says what went wrong with which things. The rest of what was begun was finished and
// is in the state.
type FailedError struct {
	Doing    string
	Problems []string
}

func (e *FailedError) Error() string {
	if len(e.Problems) == 1 {
		return e.Doing + ": " + e.Problems[0]
	}
	return e.Doing + ":\n  " + strings.Join(e.Problems, "\n  ")
}

// credentialTexts are how clouds say that credentials are missing, wrong or over: the error codes
// of AWS (Common Errors of the EC2 and STS APIs), Google's status (401, Unauthorized), and the faults
// InvalidLogin and NotAuthenticated of the vSphere API with their texts.
func credentialTexts() []string {
	return []string{
		"ExpiredToken", "RequestExpired", "InvalidClientTokenId", "UnrecognizedClientException", "AuthFailure", "SignatureDoesNotMatch",
		"no valid credential sources", "failed to refresh cached credentials", "could not find default credentials", "invalid_grant",
		"No valid credential sources", "Invalid credentials configured", "Failed to refresh cached SSO credentials", // pulumi-aws, provider/errors
		"googleapi: Error 401", "code = Unauthenticated",
		"Cannot complete login due to an incorrect user name or password", "The session is not authenticated", "NotAuthenticated",
	}
}

// explain classifies an error of the SDK. What the engine said of single things is the text; the
// SDK's own error holds the CLI's whole output and goes to the log.
func (e *Engine) explain(doing string, err error, problems []problem) error {
	if err == nil {
		return nil
	}
	e.o.Log.Debug("pulumi", "doing", doing, "error", err)
	text := err.Error()
	if auto.IsConcurrentUpdateError(err) {
		return lockedBy(ownersOf(text))
	}
	for _, p := range problems {
		text += "\n" + p.text
	}
	if strings.Contains(text, "incorrect passphrase") || strings.Contains(text, "passphrase must be set") {
		return &PassphraseError{Path: e.passphrasePath()}
	}
	if missing, ok := e.lacks(text); ok {
		return missing
	}
	for _, sign := range credentialTexts() {
		if strings.Contains(text, sign) {
			return &CredentialsError{Text: lineWith(text, sign)}
		}
	}
	if len(problems) == 0 {
		if strings.Contains(text, "signal: ") {
			return remedy.With(fmt.Errorf("%s: the Pulumi CLI was killed", doing), remedy.Do("run the same command again to continue"))
		}
		reason := lineWith(text, "error:")
		for _, prefix := range []string{"stderr: ", "error: ", "could not import deployment: "} {
			reason = strings.TrimPrefix(reason, prefix)
		}
		return fmt.Errorf("%s: %w", doing, errors.New(reason))
	}
	out := &FailedError{Doing: doing}
	for _, p := range problems {
		line := programWrapper.ReplaceAllString(p.text, "")
		if p.urn != "" {
			line = p.urn[strings.LastIndex(p.urn, "::")+2:] + ": " + line
		}
		out.Problems = append(out.Problems, line)
	}
	return out
}

// programWrapper matches what Pulumi puts in front of an error that the program returned.
var programWrapper = regexp.MustCompile(`an unhandled error occurred: (1 error occurred:\s+\* )?`)

// lineWith gives the first line of text that has a word in it, or the whole text.
func lineWith(text, word string) string {
	for line := range strings.Lines(text) {
		if strings.Contains(line, word) {
			return strings.TrimSpace(line)
		}
	}
	return strings.TrimSpace(text)
}
