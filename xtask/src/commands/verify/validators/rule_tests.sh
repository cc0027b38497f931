# Arguments: a scratch folder, and the file of all tests. Runs the parts that its input has, or without any, that file.
scratch=$1 whole=$2
set --
while IFS= read -r part; do
    printf '%s\n' "$part" >"$scratch/tests-$#.json" || exit
    set -- "$@" "$scratch/tests-$#.json"
done
[ $# -gt 0 ] || set -- "$whole"
exec promtool test rules "$@"
