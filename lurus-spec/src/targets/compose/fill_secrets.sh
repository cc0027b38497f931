# Fills the secrets of .env into the files that need them, outside git. `cargo xtask` runs it whenever it writes .env.
# With plain Compose, run it after a change of either. It exits with 3 if a secret has no value yet.
set -eu
cd "$(dirname "$0")"
out=provided/made-by-fill-secrets.sh wanted='' status=0
[ -r .env ] || { echo "there is no $PWD/.env: create the secrets first" >&2 && exit 3; }

# secret NAME: exports a value of .env, without the quoting that Compose needs. The file is never run as a script.
secret() {
    value=$(LC_ALL=C sed -n "s/^$1=//p" .env | tail -n 1)
    # shellcheck disable=SC2016
    case $value in
        \'*\') value=${value#?} && value=${value%?} ;;
        \"*\") value=$(printf '%s\n' "$value" | LC_ALL=C sed 's/^"//; s/"$//; s/\\\\\${[A-Z_]*:-}$/\\\\/; s/\\\(.\)/\1/g') ;;
    esac
    export "FILE_SECRET_$1=$value"
}

# fill TEMPLATE NAME: a running container keeps the file that this replaces.
fill() {
    wanted="$wanted $2 "
    if fill_template "$1" > "$out/.new"; then
        cmp -s "$out/.new" "$out/$2" || mv "$out/.new" "$out/$2"
    else
        status=$?
    fi
    rm -f "$out/.new"
}

# Removes the files of earlier templates, with the secrets in them.
finish() {
    for file in "$out"/*; do
        case $wanted in *" ${file##*/} "*) ;; *) rm -f "$file" ;; esac
    done
    exit "$status"
}

# Any user of a container may read its file. The folder keeps out the users of this machine.
umask 022
mkdir -p "$out"
chmod 700 provided

