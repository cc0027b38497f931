from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("store", "0001_orders")]
    operations = [migrations.AddField("order", "release", models.IntegerField(null=True))]
