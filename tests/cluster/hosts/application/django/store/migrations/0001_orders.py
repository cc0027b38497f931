from django.db import migrations, models


class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel("Order", [("id", models.TextField(primary_key=True)), ("shipped", models.BooleanField(default=False))]),
    ]
