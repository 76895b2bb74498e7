"""The Django project around the page's application."""

import os
from urllib.parse import urlsplit

url = urlsplit(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": url.hostname,
        "PORT": url.port,
        "USER": url.username,
        "PASSWORD": url.password,
        "NAME": url.path[1:],
        "ATOMIC_REQUESTS": True,  # the view must work in spite of it
    },
    "other": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:", "TEST": {"MIGRATE": False}},
}
INSTALLED_APPS = ["bank"]
ROOT_URLCONF = "mysite.urls"
ALLOWED_HOSTS = ["testserver"]
SECRET_KEY = "only for tests"
