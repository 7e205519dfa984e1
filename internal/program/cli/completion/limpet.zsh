#compdef limpet
# Zsh completion for limpet. Load it after compinit with: source <(limpet completion zsh)
# Or save it as _limpet in a directory of $fpath.

_limpet() {
	local -a lines candidates
	local program=${(Q)words[1]} line
	lines=("${(@f)$(${program/#\~/$HOME} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}")
	if [[ -n ${lines[2]-} ]]; then
		compset -p ${#lines[2]}
	fi
	case $lines[1] in
	files) _files ;;
	dirs) _files -/ ;;
	*)
		for line in "${(@)lines[3,-1]}"; do
			candidates+=("${${line%$'\t'}/$'\t'/:}")
		done
		_describe limpet candidates
		;;
	esac
}

if [[ ${funcstack[1]-} == _limpet ]]; then
	_limpet "$@" # autoloaded from $fpath
else
	compdef _limpet limpet
fi
