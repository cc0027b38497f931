# On the PostgreSQL image, which the hosts have anyway, as the base of the backups.
ARG BASE
FROM $BASE
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates python3-pip \
 && pip install --quiet --no-cache-dir --disable-pip-version-check --target /packages \
    aiohttp==3.14.5 async-timeout==5.0.1 nats-py==2.17.0 redis==8.2.1
COPY gateway.py /
ENV PYTHONPATH=/packages PYTHONUNBUFFERED=1
USER 10001
STOPSIGNAL SIGTERM
ENTRYPOINT []
CMD ["python3", "/gateway.py"]
