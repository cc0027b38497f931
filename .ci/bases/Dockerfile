# What the generated Dockerfiles are built from, out of Debian's packages, where no registry can be reached: see `make`.
ARG SUITE=bookworm
ARG CLICKHOUSE=scratch
ARG REDIS=scratch

FROM lurus-ci/debian:bookworm AS programs
RUN sed 's/bookworm/sid/' /etc/apt/sources.list >/etc/apt/sources.list.d/sid.list \
 && printf 'Package: *\nPin: release n=sid\nPin-Priority: 1\n' >/etc/apt/preferences.d/sid \
 && apt-get update \
 && apt-get install --yes --no-install-recommends patchelf \
 && apt-get download pgbackrest/sid nats-server/sid \
 && dpkg-deb --extract nats-server_*.deb /programs \
 && dpkg-deb --raw-extract pgbackrest_*.deb /pgbackrest

# The source of PostgreSQL's own packages is the only one that is replaced. It has the newest pgBackRest, under the release that is
# pinned, and with the libraries of this Debian.
FROM programs AS packages
ARG BACKREST
RUN patchelf --replace-needed libxml2.so.16 libxml2.so.2 /pgbackrest/usr/bin/pgbackrest \
 && sed --in-place "s/^Version: .*/Version: $BACKREST-1/; s/libxml2-16/libxml2/; s/t64//g; /^Depends/s/ ([^)]*)//g" /pgbackrest/DEBIAN/control \
 && mkdir -p /pgdg/dists/bookworm-pgdg/main/binary-amd64 \
 && ln -s bookworm-pgdg /pgdg/dists/bookworm-pgdg-archive \
 && dpkg-deb --build /pgbackrest /pgdg/pgbackrest.deb \
 && { dpkg-deb --field /pgdg/pgbackrest.deb \
   && stat --printf 'Filename: pgbackrest.deb\nSize: %s\n' /pgdg/pgbackrest.deb \
   && sha256sum /pgdg/pgbackrest.deb | sed 's/ .*//; s/^/SHA256: /'; } >/pgdg/dists/bookworm-pgdg/main/binary-amd64/Packages

# The generated Dockerfiles copy single programs out of these two.
FROM scratch AS redis
COPY --from=lurus-ci/redis:7.2.11 /redis-server /redis-cli /usr/local/bin/
FROM scratch AS nats
COPY --from=programs /programs/usr/sbin/nats-server /

# An image of another Redis, with the programs of the pinned line.
FROM $REDIS AS redis-server
COPY --from=lurus-ci/redis:7.2.11 /redis-server /redis-cli /opt/redis/
RUN for program in server check-aof check-rdb; do ln -sf /opt/redis/redis-server /usr/local/bin/redis-$program; done \
 && ln -sf /opt/redis/redis-cli /usr/local/bin/
LABEL standin.version=7.2.11

# Both variants of Valkey's image. Like them, it also has the programs under the names of Redis.
FROM lurus-ci/debian:trixie AS valkey
RUN groupadd --system --gid 1000 valkey && useradd --system --gid valkey --uid 999 valkey \
 && install --directory --owner valkey --group valkey /data \
 && apt-get update \
 && apt-get install --yes --no-install-recommends busybox libatomic1 libjemalloc2 liblzf1 libssl3t64 \
 && apt-get download valkey-tools && dpkg-deb --extract valkey-tools_*.deb /valkey \
 && cd /usr/local/bin && busybox --install -s . \
 && mv /valkey/usr/bin/valkey-check-rdb valkey-server && mv /valkey/usr/bin/valkey-cli . \
 && ln -s valkey-server redis-server && ln -s valkey-cli redis-cli \
 && rm -rf /var/lib/apt/lists/* /valkey*
VOLUME /data
WORKDIR /data
CMD ["valkey-server"]

FROM lurus-ci/debian:bookworm AS nginx-exporter
RUN apt-get update \
 && apt-get download prometheus-nginx-exporter \
 && dpkg-deb --extract prometheus-nginx-exporter_*.deb /exporter \
 && rm -rf /var/lib/apt/lists/* ./*.deb
USER 1001
ENTRYPOINT ["/exporter/usr/bin/prometheus-nginx-exporter"]

FROM programs AS pgbouncer-exporter
RUN apt-get install --yes --no-install-recommends --target-release sid prometheus-pgbouncer-exporter
USER nobody
ENTRYPOINT ["prometheus-pgbouncer-exporter"]

# For Grafana and new-api.
FROM lurus-ci/debian:bookworm AS mock
RUN apt-get update \
 && apt-get install --yes --no-install-recommends python3 wget
COPY mock.py /
ENTRYPOINT ["sh", "-c", "exec python3 /mock.py ${PORT:-$GF_SERVER_HTTP_PORT}"]

# Debian's ClickHouse is older than its endpoint for Prometheus.
FROM $CLICKHOUSE AS clickhouse
RUN mkdir -p /mock/metrics && echo 'mock_info 1' >/mock/metrics/index.html && echo '.html:text/plain' >/mock/httpd.conf
ENTRYPOINT ["sh", "-c", "busybox httpd -f -p 9363 -h /mock -c /mock/httpd.conf 2>/dev/null & exec /entrypoint.sh \"$@\"", "sh"]

FROM lurus-ci/debian:bookworm AS certbot
ARG RELEASE
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates openssl python3-pip \
 && pip install --break-system-packages --no-cache-dir "certbot==$RELEASE" \
 && rm -rf /var/lib/apt/lists/*
VOLUME /etc/letsencrypt /var/lib/letsencrypt
ENTRYPOINT ["certbot"]

FROM programs AS pebble-package
RUN apt-get download pebble/sid && dpkg-deb --extract pebble_*.deb /pebble
FROM scratch AS pebble
COPY --from=pebble-package /pebble/usr/bin/pebble /app

# Only the engine and Buildx: the test brings its own client.
FROM programs AS dind
RUN apt-get install --yes --no-install-recommends --target-release sid docker.io iptables mount procps
RUN apt-get download docker-buildx/sid && dpkg-deb --extract docker-buildx_*.deb /buildx && cp -R /buildx/usr/libexec /usr/local/

# As docker-library/postgres has it, which is without Python, curl and certificate authorities.
FROM lurus-ci/debian:$SUITE AS server
ARG MAJOR=15
RUN groupadd --system --gid 999 postgres \
 && useradd --system --gid postgres --uid 999 --home-dir /var/lib/postgresql --shell /bin/bash postgres \
 && mkdir /etc/postgresql-common /docker-entrypoint-initdb.d \
 && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf \
 && apt-get update \
 # The last three are libraries that the programs of Valkey have built in where they come from its public image.
 && apt-get install --yes --no-install-recommends --option Dpkg::Options::=--force-confold \
    less locales xz-utils zstd postgresql-$MAJOR libatomic1 libjemalloc2 liblzf1 \
 && localedef --inputfile en_US --charmap UTF-8 en_US.UTF-8 \
 && rm -rf /var/lib/apt/lists/* \
 && install --directory --owner postgres --group postgres --mode 1777 /var/lib/postgresql \
 && install --directory --owner postgres --group postgres --mode 3777 /run/postgresql \
 && sed --in-place "s/^#listen_addresses = 'localhost'/listen_addresses = '*'/" /usr/share/postgresql/$MAJOR/postgresql.conf.sample \
 # Debian has no 16.
 && if [ "$MAJOR" = 15 ]; then ln -s 15 /usr/lib/postgresql/16 && ln -s 15 /usr/share/postgresql/16; fi \
 && echo 'deb [trusted=yes] file:/pgdg bookworm-pgdg main' >/etc/apt/sources.list.d/pgdg.list \
 # The former major version, for an image that has both.
 && if [ "$MAJOR" = 17 ]; then sed 's/trixie/bookworm/' /etc/apt/sources.list >>/etc/apt/sources.list.d/pgdg.list; fi
COPY --from=packages /pgdg /pgdg
COPY docker-entrypoint.sh /usr/local/bin/
ENV LANG=en_US.utf8 PATH=$PATH:/usr/lib/postgresql/$MAJOR/bin
ENTRYPOINT ["docker-entrypoint.sh"]
STOPSIGNAL SIGINT
EXPOSE 5432
CMD ["postgres"]

FROM server AS postgres
RUN install --directory --owner postgres --group postgres --mode 1777 /var/lib/postgresql/data
ENV PGDATA=/var/lib/postgresql/data
VOLUME /var/lib/postgresql/data

# No stable Debian has 18, so its programs bring their own libraries.
FROM programs AS unstable
RUN mkdir -p /debs/partial && : >/debs/status \
 && apt-get install --yes --download-only --no-install-recommends --target-release sid \
    --option Dir::Cache::Archives=/debs --option Dir::State::Status=/debs/status postgresql-18 \
 && rm -f /debs/libperl* /debs/libllvm* /debs/libz3* \
 && for package in /debs/lib*.deb /debs/zlib*.deb /debs/postgresql*-18_*.deb; do dpkg-deb --extract "$package" /sid; done \
 && mv /sid/usr/lib/*-linux-gnu /opt/sid \
 && for program in /sid/usr/lib/postgresql/18/bin/*; do \
    patchelf --set-interpreter /opt/sid/ld-linux-*.so.? --force-rpath --set-rpath /opt/sid "$program" || exit; done \
 && sed --in-place "s/^#listen_addresses = 'localhost'/listen_addresses = '*'/" /sid/usr/share/postgresql/18/postgresql.conf.sample

# They use the ICU of their image's Debian, so that text sorts as in the public image. Its symbols end in its version.
FROM unstable AS relinked
RUN apt-get download patchelf/sid && dpkg-deb --extract patchelf_*.deb /newer
ARG ICU
RUN old=$(ls /opt/sid | sed -n 's/^libicuuc.so.\([0-9]*\)$/\1/p') \
 && for program in /sid/usr/lib/postgresql/18/bin/postgres /sid/usr/lib/postgresql/18/bin/initdb; do \
    grep -aoE "\bu[A-Za-z0-9_]+_$old\b" "$program" | sort -u | sed "s/\(.*\)_$old/& \1_$ICU/" >/symbols \
    && for change in '--rename-dynamic-symbols /symbols' \
      "--replace-needed libicuuc.so.$old libicuuc.so.$ICU --replace-needed libicui18n.so.$old libicui18n.so.$ICU"; do \
      /opt/sid/ld-linux-*.so.? --library-path /opt/sid /newer/usr/bin/patchelf $change "$program" || exit; done; done

# Since 18, the image has no data directory, and its volume is the parent directory.
FROM server AS postgres-18
RUN rm -r /usr/lib/postgresql/* /usr/share/postgresql/1?
COPY --from=unstable /opt/sid /opt/sid
COPY --from=relinked /sid/usr/lib/postgresql/18 /usr/lib/postgresql/18
COPY --from=unstable /sid/usr/share/postgresql/18 /usr/share/postgresql/18
ENV PGDATA=/var/lib/postgresql/18/docker PATH=$PATH:/usr/lib/postgresql/18/bin
VOLUME /var/lib/postgresql
