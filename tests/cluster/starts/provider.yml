# The server of a managed PostgreSQL. It reads a copy of its key, because it refuses a key file that others may read.
services:
  provider:
    image: "POSTGRES_IMAGE"
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        install -d -o postgres -m 700 /tmp/tls
        install -o postgres -m 600 /tls/tls.crt /tls/tls.key /tmp/tls
        exec docker-entrypoint.sh postgres -c ssl=on -c ssl_cert_file=/tmp/tls/tls.crt -c ssl_key_file=/tmp/tls/tls.key
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: orders
      POSTGRES_PASSWORD: "${PG_APP_PASSWORD:?}"
    volumes: ["./provider:/tls:ro"]
    networks:
      lan:
        aliases: [provider.test]
    healthcheck:
      test: [CMD, pg_isready, --username=app, --dbname=orders, --host=127.0.0.1]
      interval: 2s
      retries: 100
    restart: unless-stopped
