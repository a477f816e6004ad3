from asgiref.sync import sync_to_async
from django.core.mail import send_mail
from django.db import connection, transaction
from kathikon import Client, current, task

from .models import Order, Payment

client = Client()


@task("charge", backoff=[0])
@transaction.atomic
def charge(number):
    """Returns a model, which is not JSON. The first attempt for a flaky customer fails after it has written a row."""
    payment = Payment.objects.create(order_id=number)
    transaction.on_commit(lambda: send_receipt.enqueue(number))
    if payment.order.email.startswith("flaky") and current().attempt == 1:
        raise RuntimeError("the charge failed") from ConnectionError("the bank is unreachable")
    return payment


@task("receipt")
def send_receipt(number):
    order = Order.objects.get(id=number)
    send_mail(f"Receipt for {order.cents} cents", "Thank you.", "shop@example.org", [order.email])


@task("report", backoff=[0])
def report():
    """Returns the id of the job that has the total. The first attempt fails halfway through the batch."""
    with client.batch(total.job(), key=current().id) as batch:
        for payment in Payment.objects.order_by("id"):
            batch.enqueue(amount.job(payment.id))
            if current().attempt == 1:
                raise ConnectionError("the database restarted")
    return batch.job_id


@task("amount", process=True)
def amount(number):
    return Payment.objects.get(id=number).order.cents


@task("total")
def total():
    return sum(member.result for member in current().before())


def query_and_disconnect():
    count = Payment.objects.count()
    connection.connection.close()  # Django does not notice this, as after a database restart.
    return count


@task("count", max_attempts=1)
async def count():
    return await sync_to_async(query_and_disconnect)()


@task("count-in-process", max_attempts=1, process=True)
async def count_in_process():
    return await count()
