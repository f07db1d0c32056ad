package spec

import "reflect"

// LoadDocuments reads each YAML document of a file that is not a spec, such as an ignore list, with the rules and messages of
// Load. The tags of T describe the fields, whose names must be in lower case and match in any case.
func LoadDocuments[T any](path string) ([]T, error) {
	text, err := ReadYAML(path)
	if err != nil {
		return nil, err
	}
	roots, err := parseAll(text)
	if err != nil {
		return nil, &Error{Path: path, Problems: []Problem{syntaxProblem(err, text)}}
	}
	out := make([]T, len(roots))
	for i, root := range roots {
		v := validator{read: newReader()}
		v.read.auxiliary, v.read.homes = true, map[string][]string{}
		v.read.value(nil, root, reflect.ValueOf(&out[i]).Elem(), fieldInfo{})
		v.checkScopes()
		if problems := append(v.problems, v.read.problems...); len(problems) > 0 {
			return nil, &Error{Path: path, Problems: sortProblems(problems)}
		}
	}
	return out, nil
}
