//go:build recipes

package recipes

import _ "embed"

//go:embed recipes.zip
var embedded []byte
