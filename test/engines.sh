# Sourced by test/engines, which runs in the repository's root and sets $work.
# shellcheck shell=bash disable=SC2154

export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_CLI_TELEMETRY_OPTOUT=1

need() { command -v "$1" >/dev/null || { echo "$0 needs $1 on the PATH: see engines/README.md" >&2; exit 1; }; }

# compile NAME SOURCE... builds NAME.exe with the client, as C# 9 for .NET Standard 2.1. It needs no NuGet packages.
compile() {
  local name=$1 sdk
  shift
  sdk=$(dotnet --list-sdks | sed -nE 's/^(8[^ ]*) \[(.*)\]/\2\/\1/p' | tail -1)
  dotnet "$sdk/Roslyn/bincore/csc.dll" -nologo -langversion:9 -nostdlib -optimize -warnaserror -out:"$work/$name.exe" \
    -r:"$sdk/../../packs/NETStandard.Library.Ref/2.1.0/ref/netstandard2.1/netstandard.dll" -recurse:'engines/csharp/Limpet/*.cs' "$@"
  echo '{"runtimeOptions": {"framework": {"name": "Microsoft.NETCore.App", "version": "8.0.0"}}}' >"$work/$name.runtimeconfig.json"
}

# strict COMMAND... fails if Godot has logged an error, which does not change its exit status.
strict() {
  "$@" 2>&1 | tee "$work/log"
  ! grep -qE '^(SCRIPT )?ERROR' "$work/log"
}

import() { strict godot --headless --quiet --path "$1" --import; }
