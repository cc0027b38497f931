# remember.sh STATE: keeps the settings of the input until the members have moved or joined. A rollout replaces all other copies.
install -d -m 700 "$1" "$1/former-settings"
cd "$1" || exit
cat >settings.new
mv settings.new "former-settings/$(sha256sum <settings.new | cut -c 1-16)"
