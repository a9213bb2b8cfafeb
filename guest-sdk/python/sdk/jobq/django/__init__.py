"""A backend for Django's tasks API. Add `jobq.django` to `INSTALLED_APPS` for the `jobq_worker` command."""
