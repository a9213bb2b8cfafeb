from django.apps import AppConfig


class JobqConfig(AppConfig):
    name = "jobq.django"
    # The default label, `django`, would collide with other packages that end in that name.
    label = "jobq"
