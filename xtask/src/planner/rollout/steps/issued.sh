# issued.sh read|write|offer FOLDER SERVED CHAIN KEY: prints the certificate and the key that a host serves, or gives it those of the input.
# It takes an offer only if its own is a placeholder, or has expired.
folder=$2 served=$3 chain=$4 key=$5
# What a host has left from an earlier time as an edge may have expired.
is_valid() { openssl x509 -checkend 0 -in "$1" >/dev/null 2>&1; }
has_own() { is_valid "$folder/$served" && ! grep -qx '# self-signed' "$folder/$served"; }
if [ "$1" = offer ] && has_own; then
    cat >/dev/null
elif [ "$1" != read ]; then
    umask 022
    cat >"$folder/seed"
    mv "$folder/seed" "$folder/$served"
elif has_own; then
    cat "$folder/$served"
elif is_valid "$folder/$chain"; then
    awk 1 "$folder/$chain" "$folder/$key"
fi
