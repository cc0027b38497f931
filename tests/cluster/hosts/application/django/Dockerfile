# One release of the application. The hosts have the Patroni image anyway, and it has Python, pip and libpq.
ARG BASE
FROM $BASE
USER root
COPY requirements.txt /app/
RUN /opt/patroni/bin/pip install --quiet --no-cache-dir --disable-pip-version-check --no-deps --target /app/packages --requirement /app/requirements.txt
COPY store /app/store
# Release 1 has the first migration, 2 and 3 the second one too, and 4 the one that fails. Release 3 never becomes ready.
ARG RELEASE
RUN cd /app/store/migrations \
 && { [ "$RELEASE" -ge 2 ] || rm 0002_*; } \
 && { [ "$RELEASE" -ge 4 ] || rm 0003_*; }
ENV RELEASE=$RELEASE PYTHONPATH=/app:/app/packages PYTHONUNBUFFERED=1 DJANGO_SETTINGS_MODULE=store.settings
USER 10001
# It drops its requests at SIGTERM, so that only draining can save them. An overloaded test machine can delay Nginx by more than
# the default keep-alive of 2 s.
CMD ["python3", "-m", "gunicorn", "--threads=8", "--graceful-timeout=0", "--worker-tmp-dir=/tmp", "--no-control-socket", "--keep-alive=75", \
    "django.core.wsgi:get_wsgi_application()"]
