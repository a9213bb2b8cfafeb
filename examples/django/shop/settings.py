from pathlib import Path

SECRET_KEY = "for the example only"
DEBUG = True
ROOT_URLCONF = "shop.urls"
INSTALLED_APPS = ["shop"]
USE_TZ = True
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": Path(__file__).parent.parent / "db.sqlite3",  # the same file as queue.database
        "OPTIONS": {
            "timeout": 10,  # seconds
            "transaction_mode": "IMMEDIATE",
            "init_command": "PRAGMA wal_autocheckpoint = 0; PRAGMA synchronous = FULL",
        },
    }
}
