# issued.sh read|write FOLDER SERVED CHAIN KEY: prints the certificate and the key that a host serves, or gives it those of the input.
folder=$2 served=$3 chain=$4 key=$5
# What a host has left from an earlier time as an edge may have expired.
is_valid() { openssl x509 -checkend 0 -in "$1" >/dev/null 2>&1; }
if [ "$1" = write ]; then
    umask 022
    cat >"$folder/seed"
    mv "$folder/seed" "$folder/$served"
elif is_valid "$folder/$served" && ! grep -qx '# self-signed' "$folder/$served"; then
    cat "$folder/$served"
elif is_valid "$folder/$chain"; then
    awk 1 "$folder/$chain" "$folder/$key"
fi
