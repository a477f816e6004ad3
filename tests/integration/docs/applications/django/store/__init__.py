"""The application around the tasks and the worker command of the Django guide."""
