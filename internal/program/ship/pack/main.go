// Command pack gives the release tool the notices and images that limpet build makes. The tool is a separate module; if
// it imported this one, every change of a dependency here would break its go.mod.
//
//	pack notices OS/ARCH PACKAGE...   print the packages' notices
//	pack image                        read an image.Image as JSON, and print its archive
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/limpet-games/limpet/internal/program/ship/image"
	"github.com/limpet-games/limpet/internal/program/ship/notices"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

func goOutput(env []string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	return cmd.Output()
}

func run(args []string) error {
	out, err := goOutput(nil, "env", "GOROOT")
	if err != nil {
		return err
	}
	goroot := strings.TrimSpace(string(out))
	switch {
	case len(args) > 2 && args[0] == "notices":
		system, arch, _ := strings.Cut(args[1], "/")
		env := []string{"GOOS=" + system, "GOARCH=" + arch, "CGO_ENABLED=0"}
		list, err := goOutput(env, append([]string{"list", "-deps", notices.ListFlag}, args[2:]...)...)
		if err != nil {
			return err
		}
		components, err := notices.ForPackages(list, goroot)
		if err != nil {
			return err
		}
		_, err = fmt.Print(notices.Text(components))
		return err
	case len(args) == 1 && args[0] == "image":
		var i image.Image
		if err := json.NewDecoder(os.Stdin).Decode(&i); err != nil {
			return err
		}
		i.GOROOT = goroot
		return i.Write(os.Stdout)
	}
	return errors.New("want notices OS/ARCH PACKAGE..., or image")
}
