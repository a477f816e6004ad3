"""The handlers of the subject python, as Django tasks."""
from django.tasks import task
from tasks import handle, handle_async


@task
def function(**combination):
    return handle(**combination)


@task
async def coroutine(**combination):
    return await handle_async(**combination)


@task(backend="limited")
def limited_function(**combination):
    return handle(**combination)


@task(backend="limited")
async def limited_coroutine(**combination):
    return await handle_async(**combination)
