#!/bin/sh
# Imitates the `openssl` of macOS, with the program `real-openssl` in the same folder.

# Whether the arguments, or the configuration file among them, choose a digest.
names_digest() {
    while [ $# -gt 1 ]; do
        case $1 in
            -md) [ "$2" = default ] || return 0 ;;
            -config) ! grep -Eq '^default_md *= *(sha|md)' "$2" || return 0 ;;
        esac
        shift
    done
    return 1
}

case ${1:-} in
    version) echo 'LibreSSL 3.3.6' && exit ;;
    ca) names_digest "$@" || set -- "$@" -md sha1 ;;
esac
exec "${0%/*}/real-openssl" "$@"
