"""Settings for gunicorn. With --preload, Django works only if gevent has patched the master before it is imported."""

from gevent import monkey

monkey.patch_all()
