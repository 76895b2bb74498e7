"""pytest-django finds the project by this file."""

from django.core.management import execute_from_command_line

import mysite.start  # noqa: F401

execute_from_command_line()
