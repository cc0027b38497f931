#!/bin/sh
# PATH HEADER…: an HTTP readiness check over standard input and output. BusyBox's wget would follow a redirect to the public site.
path=$1
shift
printf '%s\r\n' "GET $path HTTP/1.1" "$@" 'Connection: close' ''
IFS=$(printf ' \r')
# shellcheck disable=SC3045
next() { read -r -t 4 name value _; }
next || { echo "GET $path got no answer" >&2 && exit 1; }
case $value in [23]??) ;; *) echo "GET $path returned $value" >&2 && exit 1 ;; esac
while next && [ -n "$name" ]; do case $name$value in [Ll]ocation:https://*) to=/${value#https://*/} ;; esac; done
[ "${to:-}" != "$path" ] || { echo "GET $path redirects to HTTPS: let the application trust X-Forwarded-Proto" >&2 && exit 1; }
