package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	workflow "clusterctl/phases/pipeline/session"
)

// choose returns the index of the answer whose number the operator types. Any other input declines.
func choose(ctx context.Context, s Streams, question string, answers []string) (int, error) {
	if !s.IsTerminal() {
		return 0, workflow.ErrCannotAsk
	}
	var prompt strings.Builder
	prompt.WriteString(question + "\n")
	for i, answer := range answers {
		fmt.Fprintf(&prompt, "  %d. %s\n", i+1, answer)
	}
	number := 0
	err := ask(ctx, s, prompt.String()+"Type a number to continue: ", false, func(answer string) bool {
		number, _ = strconv.Atoi(answer)
		return number >= 1 && number <= len(answers)
	})
	if err != nil {
		return 0, err
	}
	return number - 1, nil
}
