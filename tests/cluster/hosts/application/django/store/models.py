from django.conf import settings
from django.db import models


class Order(models.Model):
    id = models.TextField(primary_key=True)
    shipped = models.BooleanField(default=False)
    # From release 2 on, neither the views nor the worker can do without the second migration.
    if settings.RELEASE >= 2:
        release = models.IntegerField(null=True, default=settings.RELEASE)
