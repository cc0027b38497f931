#!/usr/bin/env bash
# The scenario of `shop.sh` in which two services share a volume, and get its files back from a backup on another host.
# shellcheck disable=SC2154

gallery_image=lurus-test/gallery:1.0.0

# in_member MEMBER SCRIPT: runs it in a member of node-1.
in_member() { on node-1 docker exec "lurus-shop-$1-1" sh -ec "$2"; }
uploaded() { in_member thumbnails-1 'cd /uploads; find . -type f | sort | xargs md5sum; stat -c "%n %u %a" a/*'; }

restore_uploads() {
    on node-3 docker compose --file /opt/lurus/shop/docker-compose.yml run --rm --no-deps -T backups-gallery-try \
        python3 /var/lib/postgresql/data/program/backups.py restore gallery "$@" --yes
}

uploads() {
    local key
    printf '%s\n' "FROM $(pinned web)" "RUN mkdir /uploads && chown 10001:10001 /uploads" | docker build --quiet --tag "$gallery_image" - >/dev/null
    # The hosts have only the images that this machine had when they were created.
    docker save "$gallery_image" | on node-1 docker load --quiet
    describe "GALLERY_IMAGE=$gallery_image"
    lurus secrets shop >/dev/null
    rolled_out

    # shellcheck disable=SC2016
    key=$(in_member gallery-1 'echo "$KEY"')
    [[ $key =~ ^[0-9a-f]{64}$ ]] || fail "the key is not 64 hex digits"
    refuses "never rotated" lurus secrets rotate shop gallery-key --on hosts --yes

    in_member thumbnails-1 'mkdir /uploads/a; head -c 20000000 /dev/urandom >/uploads/a/large; echo hello >/uploads/a/small; chmod 600 /uploads/a/small'
    [ "$("${laptop[@]}" curl --silent --max-time 10 --noproxy '*' http://10.0.0.11:8200/a/small)" = hello ] ||
        fail "the public port does not serve the file that the other service wrote"
    uploaded >"$work/uploaded"
    on node-3 systemctl start lurus-shop-backups-gallery.service || fail "the backup failed"
    on node-3 systemctl start lurus-shop-backups-gallery-try.service || fail "the restore test failed"

    in_member gallery-1 'rm /uploads/a/small'
    refuses "is not empty" restore_uploads
    expect_output "restored into gallery: 2 files" restore_uploads --only 'uploads/a/s*'
    uploaded | diff "$work/uploaded" - || fail "the deleted file is not back"

    in_member backups-gallery-files-1 'find /volumes -mindepth 2 -delete'
    expect_output "restored into gallery: 2 files" restore_uploads
    uploaded | diff "$work/uploaded" - || fail "the volume is not restored"
    is_clean
}
