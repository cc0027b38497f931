# settings.sh STATE FOLDER: replaces settings.txt with the one in the archive of the input. Unlike text, half an archive is noticed.
umask 022
tar -xOf - settings.txt >"$1/settings.new"
[ ! -d "$1/applied" ] || cp "$1/settings.new" "$1/applied/settings.txt"
mv "$1/settings.new" "$2/settings.txt"
