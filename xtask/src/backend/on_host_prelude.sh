# shellcheck shell=sh
# What differs for the lines of `on_host`: they are on their host already, and run as root.
export LC_ALL=C
ssh() (shift; eval "$*")
sudo() { env "$@"; }
save_restarts() { echo "@restarts $1 $2" >&3; }
