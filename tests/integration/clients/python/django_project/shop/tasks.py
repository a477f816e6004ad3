from django.core.mail import send_mail
from django.db import transaction
from kathikon import Client, current, task

from .models import Order, Payment

client = Client()


@task("charge", backoff=[0])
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
