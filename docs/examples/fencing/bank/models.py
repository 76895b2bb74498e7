"""The model of an application "bank". Add that to INSTALLED_APPS, and run `python manage.py makemigrations bank`."""

from django.db import models


class Account(models.Model):
    name = models.CharField(max_length=100, primary_key=True)
    balance = models.BigIntegerField()

    class Meta:
        db_table = "accounts"
