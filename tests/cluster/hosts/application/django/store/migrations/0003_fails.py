from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("store", "0002_release")]
    operations = [
        # A sequence is not rolled back, so it counts the runs.
        migrations.RunSQL("SELECT nextval('migration_runs')"),
        # The test decides when it goes on.
        migrations.RunSQL(["DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM go_on) LOOP PERFORM pg_sleep(0.2); END LOOP; END $$"]),
        # The orders of release 1 violate it.
        migrations.AddConstraint("order", models.CheckConstraint(condition=models.Q(release__isnull=False), name="orders_have_a_release")),
    ]
