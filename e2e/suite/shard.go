package main

import (
	"errors"
	"fmt"
)

// shard is one of several disjoint parts of the tests. The zero value has all tests.
type shard struct{ number, of int }

func (s *shard) parse(text string) error {
	if _, err := fmt.Sscanf(text+"\n", "%d/%d\n", &s.number, &s.of); err != nil || s.number < 1 || s.number > s.of {
		return errors.New("expected a part and the number of parts, such as 1/3")
	}
	return nil
}

// tests ignores recorded durations, because all machines must arrive at the same division.
func (s shard) tests(packages []testPackage) (tests []testID) {
	i := 0
	for _, p := range packages {
		for _, name := range p.tests {
			if s.of == 0 || i%s.of == s.number-1 {
				tests = append(tests, testID{p.dir, name})
			}
			i++
		}
	}
	return tests
}
