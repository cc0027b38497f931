from celery import Celery

app = Celery("store")
app.config_from_object("django.conf:settings", namespace="CELERY")


@app.task
def ship(order_id):
    # The worker imports this module before it has set Django up.
    from store.models import Order

    order = Order.objects.get(id=order_id)
    order.shipped = True
    order.save()
