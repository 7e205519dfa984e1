package cli

import (
	"strings"
	"testing"
)

func TestEveryShellHasAScript(t *testing.T) {
	for _, shell := range subcommandsOf["completion"].names() {
		if status, out, errOut := say("completion", shell); status != 0 || errOut != "" || !strings.Contains(out, " "+completeCommand+" ") {
			t.Errorf("%s: status %d, stderr %q, script:\n%s", shell, status, errOut, out)
		}
	}
}

func TestScriptsRegisterARenamedBinary(t *testing.T) {
	for shell, want := range map[string]string{
		"bash": "-F _limpet limpet limpet-2\n",
		"zsh":  "compdef _limpet limpet limpet-2\n",
		"fish": "complete -c limpet -c limpet-2 -f",
	} {
		data, err := completionScripts.ReadFile("completion/limpet." + shell)
		if err != nil {
			t.Fatal(err)
		}
		script := string(data)
		if got := registerAlso(script, "limpet-2"); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in:\n%s", shell, want, got)
		}
		for _, name := range []string{"limpet", "limpet (1)", "-x"} {
			if registerAlso(script, name) != script {
				t.Errorf("%s: the name %q changes the script", shell, name)
			}
		}
	}
}
