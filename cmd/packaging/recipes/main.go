// Command recipes writes the archive that clusterctl embeds. It runs in the root of the checkout.
package main

import (
	"log"
	"os"

	"clusterctl/components/bundle/recipes"
	"clusterctl/provision/file"
)

func main() {
	archive, err := recipes.Pack(os.DirFS("."))
	if err == nil {
		err = file.Write("components/bundle/recipes/recipes.zip", archive, 0o644)
	}
	if err != nil {
		log.Fatal(err)
	}
}
