"""Installs the fence, also in your test database.

Add this file after makemigrations, copy postgresql.sql beside it, and run `python manage.py migrate`.
"""

from pathlib import Path

from django.db import migrations


class Migration(migrations.Migration):
    dependencies = (("bank", "0001_initial"),)
    operations = (migrations.RunSQL(Path(__file__).with_name("postgresql.sql").read_text()),)
