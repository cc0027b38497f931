# Argument: a scratch folder. Runs the tests that its input has, one file on each line.
scratch=$1
set --
while IFS= read -r part; do
    printf '%s\n' "$part" >"$scratch/tests-$#.json" || exit
    set -- "$@" "$scratch/tests-$#.json"
done
[ $# -gt 0 ] || { echo "the file of tests cannot be read: run cargo xtask gen" && exit 1; }
exec promtool test rules "$@"
