"""A Django site with its default settings, for Gunicorn."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import re_path

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="test")
urlpatterns = [
    re_path("upload$", lambda request: HttpResponse(len(request.read()))),
    re_path(".*framing$", lambda request: HttpResponse(request.headers.get("Transfer-Encoding", "whole"))),
    re_path("download$", lambda _: HttpResponse(bytes(30_000_000))),
    re_path("", lambda _: HttpResponse("page")),
]
application = get_wsgi_application()
