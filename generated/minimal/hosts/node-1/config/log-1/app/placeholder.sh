#!/bin/sh
# Runs in place of an application that has no image yet. It starts BusyBox's web server, which runs this file again for each request.
set -eu
if [ -z "${REQUEST_METHOD:-}" ]; then
    mkdir -p /tmp/www/cgi-bin /tmp/www/v1/upstreams /tmp/www/v1beta /tmp/www/metrics
    echo ok > /tmp/www/health
    # This program answers for each directory without an index.html.
    cat "$0" > /tmp/www/cgi-bin/index.cgi
    chmod +x /tmp/www/cgi-bin/index.cgi
    exec busybox httpd -f -p "$PORT" -h /tmp/www
fi

# Calls provider and billing at the addresses in the gateway's configuration file.
upstreams() {
    status='200 OK' lines=
    for service in provider billing; do
        url=$(sed -n "/^$service:/,/endpoint:/s/.*endpoint: \"\(.*\)\"/\1/p" /app/configs/config.yaml)
        answer=$(timeout 5 wget -q -O - "$url/health" 2>&1) || status='502 Bad Gateway'
        lines="$lines$service: ${answer:-no answer}\n"
    done
    printf 'Status: %s\r\nContent-Type: text/plain\r\n\r\n%b' "$status" "$lines"
}

case "$REQUEST_METHOD $REQUEST_URI" in
    'GET /metrics/'*) printf 'Content-Type: text/plain; version=0.0.4\r\n\r\nplaceholder_info 1\n' ;;
    'GET /v1/upstreams/') upstreams ;;
    'GET '*) printf 'Content-Type: text/plain\r\n\r\nIt runs.\n' ;;
    'POST '*)
        # A stream of events, as from a model.
        cat > /dev/null
        printf 'Content-Type: text/event-stream\r\n\r\n'
        for word in It runs and streams '[DONE]'; do
            printf 'data: %s\n\n' "$word"
            sleep 0.2
        done
        ;;
    *) printf 'Status: 405 Method Not Allowed\r\n\r\n' ;;
esac
