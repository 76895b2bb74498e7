"""A Django site. Django refuses queries wherever it sees a running event loop."""

import jobs
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path

settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="test",
    DEBUG_PROPAGATE_EXCEPTIONS=True,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
)


def query():
    connection.cursor().execute("SELECT 1")


urlpatterns = [
    path("locked", lambda request: HttpResponse(jobs.locked(query))),
    path("unlocked", lambda request: HttpResponse(jobs.unlocked(query))),
]
application = get_wsgi_application()
