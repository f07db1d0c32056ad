// Package fileuse finds what uses a file on a host: settings, the files that those name, units, cron jobs and
// workloads. It searches text for paths, and changes nothing.
package fileuse

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// absolutePath does not match the path of an HTTP URL.
	absolutePath = regexp.MustCompile(`(^|[^\w./+-]|[=:][-+]|(?:unix|file)://)(/[\pL\w@.][\pL\w@+./~-]*)`)
	relativePath = regexp.MustCompile(`(?:^|[\s="',])([\w.][\w./-]*\.(?:crt|key|pem|conf|kubeconfig|ya?ml|json|env|sh))\b`)
	assignment   = regexp.MustCompile(`(\w+)=["']?([/$][\w@+./${}-]*)`)
	variable     = regexp.MustCompile(`\$(\w+|\{\w+\})"?`)
	workingDir   = regexp.MustCompile(`(?:\bcd\s+["']?|WorkingDirectory=)(/[\w@+./-]+)`)
)

// Paths returns the absolute paths in a text, sorted.
func Paths(text string) (out []string) {
	for _, match := range absolutePath.FindAllStringSubmatch(text, -1) {
		out = append(out, path.Clean(match[2]))
	}
	return unique(out)
}

// ReplacePaths returns a text in which each absolute path is replaced by the result of a function, unless that is "".
func ReplacePaths(text string, replace func(path string) string) string {
	return absolutePath.ReplaceAllStringFunc(text, func(found string) string {
		match := absolutePath.FindStringSubmatch(found)
		return match[1] + cmp.Or(replace(match[2]), match[2])
	})
}

// PathsInFile is Paths for the content of a file. It expands the file's own variables, and resolves relative file names
// against its directory and each working directory that it sets.
func PathsInFile(file, text string) []string {
	values := map[string]string{}
	expand := func(text string) string {
		return variable.ReplaceAllStringFunc(text, func(found string) string { return cmp.Or(values[strings.Trim(found, `${}"`)], found) })
	}
	for _, match := range assignment.FindAllStringSubmatch(text, -1) {
		const longest = 1024 // An assignment can repeat its own variable.
		if value := expand(match[2]); len(value) <= longest {
			values[match[1]] = value
		}
	}
	text = expand(text)
	out, dirs := Paths(text), []string{path.Dir(file)}
	for _, match := range workingDir.FindAllStringSubmatch(text, -1) {
		dirs = append(dirs, match[1])
	}
	for _, match := range relativePath.FindAllStringSubmatch(text, -1) {
		for _, dir := range dirs {
			out = append(out, path.Join(dir, match[1]))
		}
	}
	return unique(out)
}

// Within reports whether a path is one of some directories, or below one.
func Within(file string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file+"/", strings.TrimSuffix(dir, "/")+"/") })
}

func unique(paths []string) []string { return slices.Compact(slices.Sorted(slices.Values(paths))) }
