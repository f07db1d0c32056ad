package engine

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPluginDigestIsPinnedAtFirstUse(t *testing.T) {
	home := t.TempDir()
	t.Setenv("PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION", "")
	t.Setenv("PULUMI_IGNORE_AMBIENT_PLUGINS", "")
	e, p := New(Options{Dir: t.TempDir(), Home: home, CLI: filepath.Join(home, "bin", "pulumi")}), Plugin{"example", "1.0.0"}
	expect := func(err error, want string) {
		t.Helper()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	write := func(path, content string) {
		t.Helper()
		expect(os.MkdirAll(filepath.Dir(path), 0o700), "")
		expect(os.WriteFile(path, []byte(content), 0o700), "")
	}
	const refusal = "; reinstall the plugin from a trusted source; to trust this file instead, delete "
	plugin := e.executable(p)
	write(plugin, "first")
	expect(e.VerifyPlugin(t.Context(), p), "") // clusters of earlier releases have no record
	expect(e.RecordPlugin(p), "")
	expect(e.VerifyPlugin(t.Context(), p), "")

	write(plugin, "second")
	expect(e.RecordPlugin(p), "")
	expect(e.VerifyPlugin(t.Context(), p), refusal)

	for download, want := range map[string]string{"first": "", "second": refusal} {
		write(e.o.CLI, "#!/bin/sh\nif [ \"$2\" = version ]; then echo v3.276.0; else printf "+download+" >'"+plugin+"'; fi\n")
		expect(os.Remove(plugin), "")
		expect(e.VerifyPlugin(t.Context(), p), want)
	}

	write(plugin, "first")
	write(filepath.Join(home, "bin", "pulumi-resource-example"), "on PATH")
	expect(e.VerifyPlugin(t.Context(), p), refusal)
	expect(os.Remove(e.digestPath(p)), "")
	expect(e.VerifyPlugin(t.Context(), p), "")
}
