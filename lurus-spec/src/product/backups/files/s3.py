"""The cluster's folder in its bucket: its address, and uploads, for which pgBackRest has no command."""

import hashlib
import os
import subprocess
import tempfile
from typing import Any

from repository import Problem

# The content of backups.json.
Site = dict[str, Any]


def endpoint(site: Site) -> str:
    """The URL of the object store, without the bucket."""
    address: str = site["s3"]["endpoint"].rstrip("/")
    return address if "://" in address else f"https://{address}"


def url(site: Site, path: str) -> str:
    scheme, host = endpoint(site).split("://")
    bucket = site["s3"]["bucket"]
    place = f"{bucket}.{host}" if site["s3_uri_style"] == "host" else f"{host}/{bucket}"
    return f"{scheme}://{place}/{site['cluster']}/{path}"


def upload(site: Site, path: str, data: bytes) -> None:
    signed = ["--aws-sigv4", f"aws:amz:{site['s3']['region']}:s3", "--header", f"x-amz-content-sha256: {hashlib.sha256(data).hexdigest()}"]
    key = ":".join(os.environ[f"PGBACKREST_REPO1_S3_KEY{end}"] for end in ["", "_SECRET"])
    key = key.replace("\\", "\\\\").replace('"', '\\"')
    with tempfile.NamedTemporaryFile() as file:
        file.write(data)
        file.flush()
        # The key goes through standard input, because everybody on the host can read a command line.
        curl = ["curl", "--config", "-", "--silent", "--show-error", "--fail", "--retry", "5", "--max-time", "60"]
        curl += [*signed, "--upload-file", file.name, url(site, path)]
        done = subprocess.run(curl, input=f'user = "{key}"\n', capture_output=True, text=True)
    if done.returncode:
        raise Problem(f"{url(site, path)}: {done.stderr.strip()}")
