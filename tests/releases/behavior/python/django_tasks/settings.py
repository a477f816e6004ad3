"""The Django settings."""
TASKS = {"default": {"BACKEND": "kathikon.django_tasks.Backend", "OPTIONS": {"max_attempts": 2, "backoff": [0]}}}
