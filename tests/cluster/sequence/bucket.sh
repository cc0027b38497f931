#!/usr/bin/env bash
# bucket.sh CLONE: on the laptop, starts an S3 server with a protected bucket for the off-site copy, and enters the hosts' key.
set -euo pipefail
files=$1/generated/shop/hosts/node-1/config/backups-offsite-1/backups
bucket() { PYTHONPATH=lurus-spec/src/product/backups/files python3 -B tests/servers/offsite/bucket.py http://10.0.0.1:8333 offsite "$@"; }

command -v weed || { echo "this needs the program weed of SeaweedFS" >&2 && exit 1; }
setsid --fork tests/servers/offsite/seaweedfs.sh "${1%/*}/store" 10.0.0.1
until bucket create; do
    [ "$SECONDS" -lt 300 ]
    sleep 3
done
bucket versioning
bucket lifecycle "$files/lifecycle.json"
bucket policy "$files/bucket-policy.json"
umask 077
printf '%s\n' BACKUPS_OFFSITE_KEY=hosts BACKUPS_OFFSITE_KEY_SECRET=hosts-secret >>"$1/generated/shop/.env"
