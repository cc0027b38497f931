import time

from django.conf import settings
from django.http import HttpResponse, StreamingHttpResponse
from django.urls import path

from store.models import Order
from store.tasks import ship


def ready(request):
    Order.objects.first()
    return HttpResponse(str(settings.RELEASE))


def order(request):
    created = Order.objects.create(id=request.body.decode())
    ship.delay(created.id)
    return HttpResponse(str(settings.RELEASE), status=201)


def stream(request):
    def events():
        for _ in range(6):
            yield "."
            time.sleep(0.5)
        yield str(settings.RELEASE)

    return StreamingHttpResponse(events(), headers={"X-Accel-Buffering": "no"})


urlpatterns = [path("ready", ready), path("order", order), path("stream", stream)]
