# Prints a line for each client that has logged in without TLS. It is given the address of the page that lists them.
set -eu
clients=$(wget -q -T 10 -O - "$1")
printf '%s\n' "$clients" | json 'END {
  if (value[".1.connections"] == "") exit 1
  for (i = 1; i <= size[".1.connections"]; i++) {
    client = ".1.connections." i
    if (text(client ".authorized_user") == "" || text(client ".tls_version") != "") continue
    print text(client ".ip"), "user=" text(client ".authorized_user"), "name=" text(client ".name"), "lang=" text(client ".lang")
  }
}'
