#!/usr/bin/env bash
# seaweedfs.sh FOLDER ADDRESS: an S3 server on port 8333. Both keys may do everything, so only a bucket's policy restricts `hosts`.
set -euo pipefail
mkdir -p "$1"
cd "$1"
cat >keys.json <<END
{"identities": [
    {"name": "owner", "credentials": [{"accessKey": "owner", "secretKey": "owner-secret"}], "actions": ["Admin"]},
    {"name": "hosts", "credentials": [{"accessKey": "hosts", "secretKey": "hosts-secret"}], "actions": ["Admin"]}
]}
END
exec weed server -dir="$1" -ip="$2" -ip.bind="$2" -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=200 \
    -s3 -s3.port.iceberg=0 -s3.config=keys.json >log 2>&1
