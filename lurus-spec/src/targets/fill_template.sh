# fill_template FILE: prints the file with $FILE_SECRET_NAME for each @secret:NAME@, and `@secret:` for a mark without a name.
# A value of several lines begins with `@lines:`, and has %0A, %0D and %25 for its line ends and percent signs.
fill_template() {
    [ -r "$1" ] || { echo "cannot read $1" >&2 && return 1; }
    # The added line break keeps the end of the file as it is.
    { cat "$1" && echo; } | LC_ALL=C awk '{
        if (NR > 1) printf "\n"
        for (rest = $0; match(rest, /@secret:[A-Z0-9_]*@/); rest = substr(rest, RSTART + RLENGTH)) {
            name = substr(rest, RSTART + 8, RLENGTH - 9)
            value = name == "" ? "@secret:" : ENVIRON["FILE_SECRET_" name]
            if (value == "") { print "the secret " name " has no value" | "cat >&2"; exit 3 }
            if (sub(/^@lines:/, "", value)) { gsub(/%0A/, "\n", value); gsub(/%0D/, "\r", value); gsub(/%25/, "%", value) }
            printf "%s%s", substr(rest, 1, RSTART - 1), value
        }
        printf "%s", rest
    }'
}
