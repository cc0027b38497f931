# Functions that read the JSON of a NATS server by the names of its fields. The image has no jq.

# json PROGRAM [NAME=VALUE…]: parses the documents of the input, and then runs the END block of an awk program.
# `value[PATH]` is the JSON of a scalar, or the opening bracket of a container, which has `size[PATH]` children. The documents count as
# one array, so a path is like `.1.config.subjects.2`.
json() {
  program=$1
  shift
  awk '
    function token(word,    parent, path) {
      if (word == "}" || word == "]") { depth--; return }
      parent = parents[depth]
      if (value[parent] == "{" && pending == "") { pending = word; return }
      size[parent]++
      key[parent, size[parent]] = pending == "" ? size[parent] : unquoted(pending)
      path = child(parent, size[parent])
      value[path] = word
      pending = ""
      if (word == "{" || word == "[") parents[++depth] = path
    }
    function unquoted(word) { return word ~ /^"/ ? substr(word, 2, length(word) - 2) : word }
    function child(path, n) { return path "." key[path, n] }
    function text(path) { return unquoted(value[path]) }
    BEGIN { RS = "\""; depth = 0 }
    in_string && match($0, /\\+$/) && RLENGTH % 2 { string = string $0 "\""; next }
    in_string { token("\"" string $0 "\""); string = ""; in_string = 0; next }
    {
      gsub(/[][{}]/, " & ")
      gsub(/[:,\r]/, " ")
      for (column = 1; column <= NF; column++) token($column)
      in_string = 1
    }
    END { if (depth) exit 1 }
  '"$program" "$@" -
}

# field PATH JSON: prints a scalar, such as `error.err_code`; nothing if it is absent.
field() {
  printf '%s\n' "$2" | json 'END { print text(".1." wanted) }' "wanted=$1"
}

# Prints each page of the list of streams. Fails unless every stream has answered.
list_streams() {
  offset=0
  while [ "$offset" != end ]; do
    page=$(sh /etc/nats/ask.sh app '$JS.API.STREAM.LIST' "{\"offset\":$offset}")
    offset=$(printf '%s\n' "$page" | json 'END {
      if (value[".1.total"] == "" || size[".1.error"]) { print text(".1.error.description"); exit 1 }
      if (size[".1.missing"]) { print text(".1.missing.1") " is offline"; exit 1 }
      seen = value[".1.offset"] + size[".1.streams"]
      print (size[".1.streams"] && seen < value[".1.total"] + 0 ? seen : "end")
    }') || {
      printf 'some streams are unavailable: %.300s\n' "${offset:-$page}" >&2
      return 1
    }
    printf '%s\n' "$page"
  done
}
