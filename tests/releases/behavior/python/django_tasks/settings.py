"""The Django settings."""
BACKEND = {"BACKEND": "kathikon.django_tasks.Backend", "QUEUES": ["default", "plain", "hooked"]}
TASKS = {"default": {**BACKEND, "OPTIONS": {"max_attempts": 2, "backoff": [0]}}, "limited": {**BACKEND, "OPTIONS": {"time_limit": 5}}}
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "app.db"}}
