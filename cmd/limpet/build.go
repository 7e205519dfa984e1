package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/build"
	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func runBuild(ctx context.Context, args []string, s cli.Streams) int {
	cfg := build.Config{Log: s.Err}
	f := flags.New("limpet build", "Builds a game's rooms, its web client and a gateway into one static executable. DIR holds "+
		"the main package, and defaults to the current directory.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("[DIR]", 0, 1)
	f.String(&cfg.Output, "o", "", "FILE", "output file; defaults to the game's name")
	f.List(&cfg.Platforms, "platform", "OS/ARCH", "target, such as linux/arm64; defaults to Linux, on amd64 unless this is a Linux "+
		"machine, and to both for --image", build.CheckPlatform)
	f.Bool(&cfg.Image, "image", "write an OCI image archive instead; needs no Docker")
	f.String(&cfg.Version, "tag", "", "VERSION", "the build's version and the image's tag; defaults to the Git tag or commit", build.CheckVersion)
	f.String(&cfg.Pages, "pages", "", "DIR", "web client, or none; defaults to the game's web directory")
	bundlerFlag(f, &cfg.Bundler)
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if err := cfg.Check(); err != nil {
		return f.Bad(err)
	}
	if len(f.Args()) > 0 {
		cfg.Package = f.Args()[0]
	}
	ctx, stop := daemon.Signals(ctx, func() { os.Exit(1) })
	defer stop()
	r, err := build.Run(ctx, cfg)
	if err == nil {
		_, err = fmt.Fprintf(s.Out, "Built %s: version %s for %s, %s.\n%s", r.File, r.Version, strings.Join(r.Platforms, " and "),
			display.Bytes(r.Bytes), afterBuild(r))
	}
	return s.Status("build", err)
}

func bundlerFlag(f *flags.Set, p *string) {
	f.Choice(p, "bundler", bundle.Auto, "NAME", "limpet (built in), npm (npm run build), none (take --pages as it is) or "+
		"auto (limpet.bundler in package.json, or else npm if that has a build script)", bundle.Bundlers...)
}

// afterBuild returns the commands that usually follow a build.
func afterBuild(r build.Result) string {
	quoted := func(file string) string {
		if strings.ContainsAny(file, " '&;()") {
			return `"` + file + `"`
		}
		return file
	}
	switch {
	case r.Image != "":
		return fmt.Sprintf("To load it as %s, or push it:\n\n  docker load -i %s\n  skopeo copy --all oci-archive:%[2]s docker://REGISTRY/%[1]s\n",
			r.Image, quoted(r.File))
	case strings.HasPrefix(r.Platforms[0], "linux/"):
		program, chmod := quoted("./"+filepath.Base(r.File)), ""
		if runtime.GOOS == "windows" { // whose files have no execute permission to copy
			chmod = "  chmod +x " + program + "\n"
		}
		return fmt.Sprintf("Copy it to a server, and run there:\n\n%s  sudo %s serve --domain play.example\n", chmod, program)
	}
	return ""
}
