"""The Django settings, with persistent database connections."""
SECRET_KEY = "test"
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "app.db", "CONN_MAX_AGE": None}}
