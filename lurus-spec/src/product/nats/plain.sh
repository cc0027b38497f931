# Prints a line for each client that has logged in without TLS. It is given the address of the page that lists them.
set -eu
clients=$(wget -q -T 10 -O - "$1")
echo "$clients" | awk -F '"' '
  function tell() { if (is["authorized_user"] != "" && is["tls_version"] == "") print is["ip"], "user=" is["authorized_user"], "name=" is["name"], "lang=" is["lang"] }
  $2 == "cid" { tell(); split("", is) }
  { is[$2] = $4 }
  END { tell() }'
