# Bash completion for limpet. Load it with: eval "$(limpet completion bash)"

_limpet() {
	# Bash splits words at "=" and ":". Join the pieces that no white space separates.
	local rest=${COMP_LINE:0:COMP_POINT} words=() word i
	for ((i = 0; i <= COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		if ((i == COMP_CWORD)); then
			word=${rest#"${rest%%[![:space:]]*}"} # only up to the cursor
		fi
		if ((i == 0)) || [[ $rest == [[:space:]]* ]]; then
			words+=("$word")
		else
			words[${#words[@]} - 1]+=$word
		fi
		rest=${rest#*"$word"}
	done

	if [[ $(type -t -- "${words[0]}") == alias ]]; then
		words[0]=limpet # Bash does not expand an alias that comes from a variable
	fi

	local mode keep value
	COMPREPLY=()
	{
		read -r mode
		read -r keep
		if [[ $2 != "$keep"* ]]; then
			keep= # Bash has split it off, and leaves it in place
		fi
		while IFS=$'\t' read -r value _; do
			COMPREPLY+=("$keep$value")
		done
	} <<<"$("${words[0]/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)"

	# Bash 3 has no compopt, and offers files whenever there is no candidate.
	case $mode in
	files) ;;
	dirs) compopt +o default -o dirnames 2>/dev/null ;;
	*) compopt +o default 2>/dev/null ;;
	esac
	return 0
}

complete -o default -F _limpet limpet
