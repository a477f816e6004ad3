"""Django tasks, and the calls that enqueue them."""
from django.tasks import task

CALLS = {"positional argument": ([7], {}), "keyword argument": ([], {"user": 7}), "missing argument": ([], {}),
         "new keyword argument": ([7], {"language": "de"}), "new positional argument": ([7, "de"], {}),
         "TypeError in the function": (["7"], {})}


@task
def plain(user):
    return user + 1


@task
async def coroutine(user):
    return user + 1


@task(takes_context=True)
def with_context(context, user):
    return user + context.attempt


@task
def variadic(user, *others, **options):
    return user + 1


def enqueue_all():
    for function in plain, coroutine, with_context, variadic:
        for call, (args, kwargs) in CALLS.items():
            print(f"{function.name}, {call}: {function.enqueue(*args, **kwargs).id}")
