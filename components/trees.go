package components

import _ "embed"

// TreeScript defines the shell functions mounts_in and remove_tree. Scripts that run on hosts use remove_tree for every
// recursive delete.
//
//go:embed trees.sh
var TreeScript string
