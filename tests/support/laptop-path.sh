#!/usr/bin/env bash
# laptop-path.sh FOLDER: fills FOLDER with programs that behave like those of macOS, for use as the whole PATH on Linux.
# What macOS lacks is missing here too: timeout, flock, setsid, sha256sum, nproc, tac, getent and ip.
set -euo pipefail
folder=${1:?usage: laptop-path.sh FOLDER}

if ! type -P original-awk bsdtar toybox openssl >/dev/null; then
    echo "laptop-path.sh needs these Debian packages: original-awk libarchive-tools toybox openssl" >&2
    exit 1
fi

# provide PROGRAM NAME...
provide() {
    local name
    for name in "${@:2}"; do ln -sf "$(type -P "$1")" "$folder/$name"; done
}

install -d -m 755 "$folder"
provide bash sh bash
provide original-awk awk
provide bsdtar tar
# Debian does not package the BSD utilities. Like them, Toybox refuses most GNU options.
provide toybox base64 basename cat chmod cmp comm cp cut date dirname du echo env false find head id kill ln ls mkdir mkfifo mktemp mv \
    nohup paste printf pwd readlink rm rmdir sed seq sleep sort tail tee test touch true uname uniq wc xargs
# Parts of macOS that have no imitation, and what an operator installs.
for program in curl dd diff expr grep gzip hostname install od perl ps sync tr ssh ssh-keygen git python3 age age-keygen docker kubectl; do
    if type -P "$program" >/dev/null; then provide "$program" "$program"; fi
done

provide openssl real-openssl
install -m 755 "$(dirname "$0")/libressl.sh" "$folder/openssl"
