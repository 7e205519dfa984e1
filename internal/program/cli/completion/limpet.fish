# Fish completion for limpet. Load it with: limpet completion fish | source

function __limpet_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l program (string replace -r -- '^~' $HOME $words[1])
    set -e words[1]
    set -l lines ($program __complete $words "$typed" 2>/dev/null)
    set -q lines[2]; or return
    set -l keep $lines[2]
    set -l path (string sub -s (math (string length -- "$keep") + 1) -- "$typed")
    set -l candidates $lines[3..]
    switch $lines[1]
        case files
            # A command without completions gets fish's own file completion.
            set candidates (complete -C "__limpet_no_such_command $path")
        case dirs
            set candidates (complete -C "__limpet_no_such_command $path" | string match -r '^.*/$')
    end
    for candidate in $candidates
        printf '%s%s\n' "$keep" $candidate
    end
end

complete -c limpet -e
complete -c limpet -f -a '(__limpet_complete)'
