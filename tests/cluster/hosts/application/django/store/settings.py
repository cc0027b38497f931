"""Settings from the variables that `tests/shop/store.rs` gives the services."""

import os
import ssl

RELEASE = int(os.environ["RELEASE"])

# Nothing is signed.
SECRET_KEY = "unused"
ALLOWED_HOSTS = ["store.example.com"]
MIDDLEWARE = ["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"]
SECURE_SSL_REDIRECT = True
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
INSTALLED_APPS = ["store"]
ROOT_URLCONF = "store.urls"
USE_I18N = False
LOGGING = {"version": 1, "handlers": {"stderr": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["stderr"]}}

DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": os.environ["DB_HOST"],
        "PORT": os.environ["DB_PORT"],
        "USER": os.environ["DB_USER"],
        "PASSWORD": os.environ["DB_PASSWORD"],
        "NAME": os.environ["DB_NAME"],
        "OPTIONS": {"sslmode": "verify-full", "sslrootcert": os.environ["DB_CA_FILE"], "connect_timeout": 10},
        "CONN_MAX_AGE": 60,
        "CONN_HEALTH_CHECKS": True,
    }
}

CELERY_BROKER_URL = os.environ["REDIS_URL"]
CELERY_BROKER_USE_SSL = {"ssl_cert_reqs": ssl.CERT_REQUIRED, "ssl_ca_certs": os.environ["REDIS_CA_FILE"]}
CELERY_TASK_ACKS_LATE = True
