#!/usr/bin/env bash
# The cluster that `lurus new` wrote in 0.3.0, as release 0.3.0 (`old`) and as this checkout (`new`) compile it.
# shellcheck disable=SC2034,SC2154

package=tests/shop hosts=(node-1 node-2 node-3) domain=shop.example.com release=lurus-test/web:1.0.2
export FORMER=yes
certificate=$work/generated/shop/provided/web

get_old() {
    if [ -z "${old:-}" ]; then
        mkdir -p target/speed
        git archive 46e084a9 | tar --directory target/speed --extract
        (cd target/speed && cargo build --quiet --target-dir target --package shop --bin shop-edited)
        old=target/speed/target/debug
    fi
    install "$old/shop-edited" "$work/bin/old"
}
get_new() {
    copy_programs shop shop-edited
    mv "$work/bin/shop-edited" "$work/bin/new"
}

# Asks the edges in turn until the file `writes` is gone, and prints each status.
requests() {
    # A reload answers a new HTTP/2 connection with GOAWAY, which asks for a retry that curl 7 does not make.
    # shellcheck disable=SC2016
    "${laptop[@]}" bash -c 'while [ -e "$1" ]; do
        curl --http1.1 --silent --max-time 10 --noproxy "*" --output /dev/null --write-out "%{http_code}\n" --cacert "$2" \
            --resolve "$3:443:10.0.0.1$((turn++ % 3 + 1))" "https://$3/"
        sleep 0.2
    done' bash "$work/writes" "$certificate/tls.crt" "$domain"
}

# hosts_for VERSION: three hosts with Docker, and all that a first rollout needs.
hosts_for() {
    describe "program=$1" "WEB_IMAGE=$(pinned web)"
    get_images "$work"/generated/shop/hosts/node-{1,3}
    docker tag "$(pinned web)" "$release"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    # shellcheck disable=SC2016
    "${laptop[@]}" sh -c 'sed -i /^KexAlgorithms/d "$HOME/.ssh/config"'
    mkdir -p "$certificate"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$domain" \
        -addext "subjectAltName=DNS:$domain" -keyout "$certificate/tls.key" -out "$certificate/tls.crt" 2>/dev/null
    lurus secrets shop >/dev/null
}
